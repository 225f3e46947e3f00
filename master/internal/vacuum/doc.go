// Package vacuum decides which volumes are compacted, and tells their servers to compact all copies in the same way.
//
// It skips a volume while a copy is missing or being created, or if a disk has no space for the new log.
package vacuum
