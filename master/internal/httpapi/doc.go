// Package httpapi is the HTTP face of a master: routes, parameters, tokens, responses, and the status of each error.
//
// Every master answers lookups and redirects from its copy of the records. A master that does not lead forwards other requests to
// the leader, once. A large file is cut into chunks by the master that was asked.
package httpapi
