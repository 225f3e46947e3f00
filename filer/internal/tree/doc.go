// Package tree is the directory tree of a filer: entries, paths, and the changes to them. It knows no HTTP.
//
// A change compares the version of the entry that it replaces, and retries if another change came first.
package tree
