// Package httpapi is the filer's HTTP API: routes, rights, the parsing of requests, and answers.
package httpapi
