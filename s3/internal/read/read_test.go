package read

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"weed/filer/objects"
	"weed/filer/objects/objectstest"
	"weed/filer/store/storetest/memory"
	"weed/s3/internal/reply"
	"weed/s3/request"
	"weed/s3/s3err"
)

// TestPlainHTTP reads an object for a request that is not of S3.
func TestPlainHTTP(t *testing.T) {
	buckets, err := objectstest.Open(objectstest.NewDisk(), memory.New(objectstest.Options()))
	if err == nil {
		_, err = buckets.Create(t.Context(), "site", objects.Bucket{})
	}
	if err != nil {
		t.Fatal(err)
	}
	page := &objects.Object{Key: "index.html", Headers: map[string]string{"Content-Type": "text/html", "Cache-Control": "no-cache", "Set-Cookie": "a=b"}}
	if page, err = buckets.Put(t.Context(), "site", page, strings.NewReader("0123456789"), 10, objects.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, value string
		headOnly    bool
		refusal     error // of Check
		err         error
		status      int
		body        string
	}{
		{status: http.StatusOK, body: "0123456789"},
		{headOnly: true, status: http.StatusOK},
		{name: "Range", value: "bytes=2-4", status: http.StatusPartialContent, body: "234"},
		{name: "Range", value: "bytes=10-", err: s3err.InvalidRange},
		{name: "If-None-Match", value: page.ETag, err: s3err.NotModified},
		{name: "If-None-Match", value: page.ETag, refusal: s3err.AccessDenied, err: s3err.AccessDenied},
		{name: "If-Match", value: "other", headOnly: true, refusal: s3err.AccessDenied, err: s3err.AccessDenied},
	} {
		head := request.Head{Fields: []request.Field{{Name: c.name, Value: c.value}}}
		content, err := Open(t.Context(), buckets, &Query{Bucket: "site", Key: page.Key, Selection: SelectionOf(&head), HeadOnly: c.headOnly,
			Check: func(*objects.Object) error { return c.refusal }})
		if !errors.Is(err, c.err) {
			t.Errorf("%+v: %v", c, err)
		}
		if err != nil {
			continue
		}
		var ctx fasthttp.RequestCtx
		w := reply.To(&ctx, nil)
		content.Describe(&w)
		content.Send(&w)
		headers := ctx.Response.Header.String()
		if ctx.Response.StatusCode() != c.status || string(ctx.Response.Body()) != c.body || !strings.Contains(headers, "text/html") ||
			!strings.Contains(headers, "no-cache") || strings.Contains(headers, "Set-Cookie") {
			t.Errorf("%+v: %s%s", c, headers, ctx.Response.Body())
		}
	}
}
