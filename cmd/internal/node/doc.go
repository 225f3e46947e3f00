// Package node connects the servers of one process. It has their flags, turns these into configurations, opens secrets and stores, and
// starts and drains the servers in the right order. Master, Volume, Filer, Gateway and Server each complete one command.
package node
