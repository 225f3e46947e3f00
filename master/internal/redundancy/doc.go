// Package redundancy gives all volumes and sets the pieces that they should have. It gathers the facts of a unit, asks package plan, and
// takes the steps. It owns a unit's lock, its claims of space and its retries, and decides nothing itself.
//
// Every step follows from the records and the heartbeats, so any server may fail between any two steps.
package redundancy
