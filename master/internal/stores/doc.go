// Package stores knows which metadata stores the filers and gateways of a cluster use. It refuses an empty store in the place of a
// known store, and warns of layouts that endanger names. It never opens a store.
//
// The records are not in the Raft log. Every cluster with a filer has a record, and a new kind of command would keep all those
// clusters from going back to an earlier release. So each master has a file, and the leader exchanges the records with the other masters.
// That is enough here: running servers report their stores again, and a lost record costs only a refusal or a warning.
//
// A record also names the collections that hold locked S3 versions (locks.go). Such a change is exchanged before it is acknowledged.
//
// Masters without records learn of lost stores from the chunks on the volumes (chunk_owners.go).
//
// The reports also tell the planner when no object needs the keys that rebuilds have skipped (skipped.go). A store that has neither a record
// nor a running server is not asked.
package stores
