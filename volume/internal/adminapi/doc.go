// Package adminapi serves the fixed paths of a volume server: status and metrics, the commands of masters, and the requests of
// other volume servers and of backups for parts of a log.
package adminapi
