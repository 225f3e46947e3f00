// Package httperr is the one table that maps errors to the responses of a volume server, with the errors that only requests
// can cause.
package httperr
