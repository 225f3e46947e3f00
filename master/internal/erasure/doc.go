// Package erasure decides which volumes are erasure-coded, where their shards go, and when shards are rebuilt, moved or deleted.
//
// decide is a pure function from the facts of one volume to the steps that are safe now. The Controller gathers those facts, and takes one
// step at a time for each volume. Only a draft lives in the leader's memory, so any server may fail between any two steps.
// docs/design/erasure-masters.md has the rules, and the simulator in the tests checks them.
package erasure
