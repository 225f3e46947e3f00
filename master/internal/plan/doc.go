// Package plan decides how each unit of redundancy gets from its present form to the wanted form. A unit is one volume.
//
// Decide is a pure function from the Facts of a unit to the steps that are safe now. Four questions have one answer each:
//   - What does the unit have, and what should it have? See groups.
//   - What does it survive? See survives.
//   - Where does a piece go? See placesFor.
//   - May a piece be deleted? See mayDelete.
//
// Refusals, dry runs and the balance rehearse these same answers. The package has no clock and does no I/O: package redundancy gathers
// the facts and takes the steps. docs/design/planner.md has the rules.
package plan
