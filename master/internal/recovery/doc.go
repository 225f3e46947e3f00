// Package recovery protects the volumes while the masters' records are lost, or older than the volumes.
//
// It waits for the volume servers that other servers remember. It keeps new keys and volume ids far above any that a missing server may
// hold. After weed master.recover it updates the records to the newest epoch that the copies know.
package recovery
