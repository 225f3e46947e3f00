// Package plan decides how each unit of redundancy gets from its present form to the wanted form. A unit is a volume or a set.
//
// Decide and DecideSet are pure functions from the facts of a unit to its Outlook, which has the steps that are safe now. Package place
// says where a piece may go, and delete.go whether a piece may be deleted. Refusals, dry runs and the balance rehearse these same answers.
//
// The package has no clock and does no I/O: package redundancy gathers the facts and takes the steps. docs/design/planner.md has the rules.
package plan
