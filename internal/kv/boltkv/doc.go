// Package boltkv is the embedded kv.Engine: one bbolt file and two logs, used by one process at a time.
//
// One goroutine, the committer, runs all waiting transactions and appends their writes to a log as one record. So the transactions
// share one sync. What is in a log is also kept in memory, where reads find it before they look into the file. When a log is full,
// the other log takes over, and the full one goes into the file as one bbolt transaction. That costs far less than many small ones.
//
// The logs are bounded: updates wait while both are full. After a crash, Open replays them. A record that the crash has torn ends
// the replay. A damaged record with later ones after it is an error, and nothing is touched then.
//
// Every row in the file has checksums (rows.go), and a scrub reads all rows every day (check.go). A damaged file opens if it can,
// serves what is sound, and takes no changes. Salvage copies what is sound into a new file.
//
// The engine opens on a full disk, and serves reads and deletions there (space.go). FORMAT.md describes the files.
package boltkv
