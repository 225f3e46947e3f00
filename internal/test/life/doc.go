// Package life holds only tests. They run real servers through a whole life: clients write all the time, an operator follows the manual,
// and faults overlap. One ledger knows what the clients were promised. docs/design/life.md describes the steps and the checks.
//
// A life is a list of steps in words. A seed gives such a list, and a failure prints it, so that it can be edited and replayed.
package life
