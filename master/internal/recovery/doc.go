// Package recovery keeps masters careful whose records are lost or older than the volumes.
//
// It waits for the volume servers that others remember, and keeps new keys and volume ids far from those that a missing server may
// have. After weed master.recover it brings the records to the newest epoch that the copies know.
package recovery
