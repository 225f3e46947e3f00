// Package reconcile decides what becomes of copies that the records do not name, and records the states that servers report.
//
// It adopts unknown volumes, and has returning copies brought up to date. If no member holds a volume, it gives the volume to a server with
// a good copy. Other copies with data are listed, and never deleted.
package reconcile
