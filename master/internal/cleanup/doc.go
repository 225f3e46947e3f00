// Package cleanup deletes volumes: when their collection is deleted, when their ttl has expired, and when they were left half created.
//
// A volume's record is removed only after all its copies, so that any later leader can finish a deletion.
package cleanup
