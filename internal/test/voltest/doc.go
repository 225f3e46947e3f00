// Package voltest tests volumes from outside the packages that keep them: what released versions have stored opens whole, and
// nothing that a disk does makes an answer untrue.
//
// It has no code of its own but tests. They know servers by their HTTP interface, and everything else through one small
// adapter, so that storage and replication can be rebuilt below them while they stay what they are.
package voltest
