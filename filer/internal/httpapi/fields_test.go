package httpapi

import (
	"testing"

	"github.com/valyala/fasthttp"
)

func TestListFieldsKeepAllLines(t *testing.T) {
	r := &call{http: &fasthttp.RequestCtx{}}
	r.http.Request.Header.Add("Cache-Control", "max-age=60")
	r.http.Request.Header.Add("Cache-Control", "private")
	if kept, err := keptOf(r); err != nil || kept["Cache-Control"] != "max-age=60, private" {
		t.Errorf("%v, %v", kept, err)
	}
}
