// Package term is one term of leadership, as all controllers share it: the lease, the topology, and the way to send commands
// to volume servers.
//
// The topology is soft state. It begins with what the records say, and ends with the term. The package knows no controller.
package term
