// Package foreign prepares a volume that SeaweedFS has written, before its log is copied to another server or into a backup.
package foreign
