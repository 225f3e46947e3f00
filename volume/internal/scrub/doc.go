// Package scrub re-reads the logs of a server at a limited rate and lists the damage that it finds. It repairs nothing itself:
// its Target does.
package scrub
