package target

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

// serve returns a bucket on a server that answers with handle.
func serve(t *testing.T, stallTime time.Duration, handle http.HandlerFunc) *Bucket {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		handle(w, r)
	}))
	t.Cleanup(server.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_REGION", "us-east-1")
	b, err := openBucket("bucket", S3Config{Endpoint: server.URL}, stallTime)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func refuse(w http.ResponseWriter, status int, code, message string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
}

// versions lists the versions of d/f, each as id:etag.
func versions(list ...string) string {
	text := "<ListVersionsResult>"
	for i, version := range list {
		id, etag, _ := strings.Cut(version, ":")
		text += fmt.Sprintf("<Version><Key>d/f</Key><VersionId>%s</VersionId><IsLatest>%t</IsLatest><ETag>%s</ETag><Size>4</Size></Version>", id, i == 0, etag)
	}
	return text + "</ListVersionsResult>"
}

func TestATransferThatStallsIsRepeated(t *testing.T) {
	var seen sync.Map
	b := serve(t, 300*time.Millisecond, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		body := "file"
		if r.URL.Query().Has("versions") {
			body = versions("1:a")
		}
		w.Header().Set("Content-Length", fmt.Sprint(len(body)))
		if _, again := seen.LoadOrStore(r.Method+body, true); again {
			fmt.Fprint(w, body)
			return
		}
		if r.Method == http.MethodGet {
			fmt.Fprint(w, body[:2])
			w.(http.Flusher).Flush()
		}
		<-r.Context().Done()
	})
	if got, err := b.Get(t.Context(), "d/f"); string(got) != "file" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	if err := b.Put(t.Context(), "d/f", []byte("file")); err != nil {
		t.Error(err)
	}
}

func TestTheOldestVersionCounts(t *testing.T) {
	contents := map[string]string{"": "last", "1": "file", "2": "file", "3": "evil"}
	for name, c := range map[string]struct {
		listing               string
		status                int
		want                  string
		tampered, unprotected bool
	}{
		"one version":            {listing: versions("1:a"), want: "last"},
		"a retry":                {listing: versions("2:a", "1:a"), want: "file"},
		"a retry with a KMS":     {listing: versions("2:b", "1:a"), want: "file"},
		"overwritten":            {listing: versions("3:c", "2:a", "1:a"), want: "file", tampered: true},
		"deleted":                {listing: strings.Replace(versions("1:a"), "true", "false", 1), want: "file", tampered: true},
		"versioning suspended":   {listing: versions("null:c", "1:a"), want: "file", tampered: true},
		"no versioning":          {listing: versions("null:a"), want: "last", unprotected: true},
		"no right":               {listing: "<Error><Code>AccessDenied</Code></Error>", status: 403, want: "last", unprotected: true},
		"a server that has none": {listing: "<Error><Code>NotImplemented</Code></Error>", status: 501, want: "last", unprotected: true},
	} {
		b := serve(t, stallTime, func(w http.ResponseWriter, r *http.Request) {
			if q := r.URL.Query(); !q.Has("versions") {
				fmt.Fprint(w, contents[q.Get("versionId")])
				return
			}
			w.WriteHeader(max(c.status, http.StatusOK))
			fmt.Fprint(w, c.listing)
		})
		got, err := b.Get(t.Context(), "d/f")
		if w := TakeWarnings(b); string(got) != c.want || err != nil || (w.Tampered != "") != c.tampered || (w.Unprotected != "") != c.unprotected {
			t.Errorf("%s: %q, %v, %+v", name, got, err, w)
		}
	}
}

func TestALockIsNoRefusal(t *testing.T) {
	for _, c := range []struct {
		status               int
		code, message, until string
		want                 error
	}{
		{403, "AccessDenied", "Access Denied because object protected by object lock.", "", ErrLocked},
		{400, "InvalidRequest", "Object is WORM protected and cannot be overwritten", "", ErrLocked},
		{409, "ObjectLockedByBucketPolicy", "", "", ErrLocked},
		{403, "AccessDenied", "Access Denied", "2200-01-01T00:00:00Z", ErrLocked},
		{403, "AccessDenied", "Access Denied", "2000-01-01T00:00:00Z", ErrRefused},
		{403, "AccessDenied", "Access Denied.", "", ErrRefused},
		{403, "AccessDenied", "not authorized on arn:aws:s3:::object-lock-worm/d/f", "", ErrRefused},
	} {
		var tried []string
		b := serve(t, stallTime, func(w http.ResponseWriter, r *http.Request) {
			switch r.Method {
			case http.MethodGet:
				fmt.Fprint(w, versions("2:b", "1:a"))
			case http.MethodHead:
				w.Header().Set("X-Amz-Object-Lock-Retain-Until-Date", c.until)
			default:
				tried = append(tried, r.URL.Query().Get("versionId"))
				refuse(w, c.status, c.code, c.message)
			}
		})
		// While the newer version stays, the oldest one must stay, too.
		if err := b.Remove(t.Context(), "d/f"); !errors.Is(err, c.want) || fmt.Sprint(tried) != "[2]" || strings.Contains(err.Error(), "..") {
			t.Errorf("%+v: %v, after trying %v", c, err, tried)
		}
	}
}

// A listing has all keys that begin with the name.
func TestRemoveSparesLongerNames(t *testing.T) {
	b := serve(t, stallTime, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			fmt.Fprint(w, strings.Replace(versions("other:a", "own:b"), "d/f", "d/f2", 1))
			return
		}
		if version := r.URL.Query().Get("versionId"); version != "own" {
			t.Errorf("%s of the version %q", r.Method, version)
		}
		w.WriteHeader(http.StatusNoContent)
	})
	if err := b.Remove(t.Context(), "d/f"); err != nil {
		t.Error(err)
	}
}
