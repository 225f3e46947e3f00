package httpapi

import (
	"net/http"
	"strings"
)

// nameSpan names the request in its span, for "weed trace".
func (r *call) nameSpan() {
	record := &r.span.Record
	record.API, record.Path = "filer", r.path // the port may be a gateway's
	if r.path != "/healthz" && r.path != "/readyz" && r.path != "/metrics" {
		record.Operation = r.method
	}
	if rest, ok := strings.CutPrefix(r.path, "/buckets/"); ok {
		record.Bucket, _, _ = strings.Cut(rest, "/")
	}
}

// traceFailure gives the reason of a failure to the span. The errors of administrators' routes may quote a secret from the request's body.
func (r *call) traceFailure(status int, err error) {
	if !strings.HasPrefix(r.path, "/.weed/") || status >= http.StatusInternalServerError {
		r.span.Fail(err.Error())
	}
}
