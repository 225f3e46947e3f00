// Package httpapi is the filer's HTTP API: routes, access checks, request parsing and responses.
package httpapi
