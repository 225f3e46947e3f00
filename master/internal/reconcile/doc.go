// Package reconcile decides what becomes of copies that the records do not name, and records the states that servers report.
//
// It adopts unknown volumes, has a copy that comes back brought up to date, and gives a volume that no member holds to a server with
// a good copy. Other copies with data are listed, and never deleted.
package reconcile
