// Package reconcile decides what becomes of copies that the records do not name, and records the states that servers report.
//
// It adopts unknown volumes. If no member holds a volume, it gives the volume to a server with
// a good copy. It deletes no copy with data. It remembers the lengths of the logs, so that a copy with older files waits for a longer copy.
package reconcile
