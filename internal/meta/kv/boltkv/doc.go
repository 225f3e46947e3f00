// Package boltkv is the embedded kv.Engine: one bbolt file and two logs, used by one process at a time.
//
// One goroutine, the committer, runs all waiting transactions and appends their writes to a log as one record. So the transactions share one sync.
// The writes in a log are also kept in memory, where reads find them before they look into the file. When a log is full, the other log takes over,
// and the full log is written into the file as one bbolt transaction. That costs far less than many small transactions.
//
// The logs are bounded: updates wait while both are full. After a crash, Open replays them. A record that the crash has torn ends the replay. A
// damaged record that is followed by later records is an error, and Open then changes nothing.
//
// Every row in the file has checksums (rows.go), and a scrub reads all rows every day (check.go, scrub.go). A damaged file opens if it can, serves its intact
// rows, and accepts no changes. Salvage copies the intact rows into a new file.
//
// A file that is mostly free is replaced by a compact copy while the engine serves (shrink.go, compactcopy.go).
//
// A Replica is an engine in a group of machines. The group's log takes the place of the two logs (replica.go, transfer.go).
//
// The engine opens on a full disk, and serves reads and deletions there (space.go). FORMAT.md describes the files.
package boltkv
