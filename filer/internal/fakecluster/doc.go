// Package fakecluster simulates a master and volume servers in one process, for tests of the filer's packages.
package fakecluster
