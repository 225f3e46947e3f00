// Package cleanup deletes volumes: those of a collection, those whose ttl is over, and those that were left half created.
//
// A volume's record is removed only after all its copies, so that any later leader can finish a deletion.
package cleanup
