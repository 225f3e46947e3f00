// Package pgkv is a kv.Shared on PostgreSQL. Any number of processes use the same tables. FORMAT.md lists the tables.
//
// Updates are optimistic, and take two round trips:
//
//  1. The update reads from a snapshot, and keeps its writes in memory.
//  2. One message takes locks, checks that the reads are still true, writes, and commits.
//
// So a process holds no lock while the server waits for that process. After a failed check the update runs again. After several
// failures it runs alone, which always succeeds.
//
// PostgreSQL's own SERIALIZABLE level is not used. It detects conflicts by index page, so it aborts writers of different keys that
// are neighbours, such as keys that begin with the time.
//
// Nothing depends on the state of a session, so a pooler may give each transaction another connection.
package pgkv
