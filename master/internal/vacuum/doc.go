// Package vacuum decides which volumes are compacted, and has their servers compact all copies in the same way.
//
// It leaves a volume alone while a copy is missing or being made, or if a disk has no space for the new log.
package vacuum
