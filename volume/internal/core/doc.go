// Package core holds what the parts of a volume server share: the open store, the addresses of other servers, and what a copy
// knows about its group. It starts no goroutine and serves no request.
package core
