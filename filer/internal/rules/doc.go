// Package rules keeps the rules that say in which collection, with how many copies and for how long the files below a prefix are stored.
package rules
