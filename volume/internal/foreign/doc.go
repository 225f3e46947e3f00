// Package foreign merges other logs into a volume. It prepares a volume that SeaweedFS has written, before its log is copied to another
// server or into a backup. It also compares a volume with an orphan replica, and takes over the records that only the orphan has.
package foreign
