package s3

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/s3/access"
)

// textsOf returns the texts of the elements with a name.
func textsOf(document, element string) (texts []string) {
	for _, match := range regexp.MustCompile("<"+element+">([^<]*)<").FindAllStringSubmatch(document, -1) {
		texts = append(texts, match[1])
	}
	return texts
}

// Many clients know no pages of buckets, and would take the first page for the whole list.
func TestListOfBucketsIsWholeUnlessPagesAreWanted(t *testing.T) {
	g := start(t, Config{})
	rows, _ := g.store.Buckets()
	for i := range 10_000 {
		if _, err := rows.PutBucket(t.Context(), fmt.Sprintf("a%05d", i), 0, objects.PlainBucket("ROOT", g.time())); err != nil {
			t.Fatal(err)
		}
	}
	for target, want := range map[string]int{"/": 10_001, "/?max-buckets=10000": 10_000, "/?continuation-token=a09999": 1} {
		body := g.as(rootKey, "GET", target, "").want(200, "").body
		if got := strings.Count(body, "<Bucket>"); got != want || strings.Contains(body, "<ContinuationToken>") != (want == 10_000) {
			t.Errorf("%s lists %d buckets, want %d", target, got, want)
		}
	}
	g.as(reader, "GET", "/", "").want(200, "<Name>bkt</Name>") // after ten pages of the store that this user may not see
}

// manyBuckets is a store that lists so many buckets. Their names have the prefix that is asked for.
type manyBuckets struct {
	storeOfBuckets
	count int
}

type storeOfBuckets = store.Buckets

func (m manyBuckets) Buckets(_ context.Context, opts store.ListOptions) (page []store.Record, _ error) {
	last, value := 0, objects.PlainBucket("ROOT", time.Now())
	fmt.Sscanf(opts.After, opts.Prefix+"a%d", &last)
	for i := last + 1; i <= min(last+opts.Limit, m.count); i++ {
		page = append(page, store.Record{Name: fmt.Sprintf("%sa%06d", opts.Prefix, i), Value: value})
	}
	return page, nil
}

// narrowedKeys give each key the same policy.
type narrowedKeys struct {
	Keys
	policy *access.Policy
}

func (k narrowedKeys) Of(accessKey string) *access.Identity {
	return k.Keys.Of(accessKey).Temporary(k.policy)
}

func startWithBuckets(t *testing.T, count int, policy *access.Policy) *gateway {
	rows, _ := memory.New(store.Options{}).Buckets()
	return startWith(t, Config{}, func(s *Server) {
		if *s.buckets = *objects.New(manyBuckets{rows, count}, &blobs{}, time.Now); policy != nil {
			s.keys = narrowedKeys{s.keys, policy}
		}
	})
}

func TestCostlyPoliciesRevealNoHiddenBucket(t *testing.T) {
	pattern := `"arn:aws:s3:::*` + strings.Repeat("a?", 12) + `b*"`
	policy, err := access.ReadSessionPolicy([]byte(`{"Statement": {"Effect": "Allow", "Action": "s3:*", "Resource": [` + strings.Repeat(pattern+",", 200) + `"arn:aws:s3:::bkt"]}}`))
	if err != nil {
		t.Fatal(err)
	}
	list := func(buckets int) string {
		return startWithBuckets(t, buckets, policy).as(rootKey, "GET", "/?prefix="+strings.Repeat("a", 50), "").want(200, "").body
	}
	if hidden, none := list(2000), list(0); hidden != none {
		t.Errorf("hidden buckets change the response from %s to %s", none, hidden)
	}
}

func TestUnreadListsOfBucketsGiveWay(t *testing.T) {
	g := startWithBuckets(t, 100_000, nil)
	open := func() *http.Response { // long names, so that no socket's buffer takes a whole response
		return g.open(g.sign(rootKey, "GET", "/?prefix="+strings.Repeat("a", 50), ""), "")
	}
	first, second := open(), open()
	defer first.Body.Close()
	defer second.Body.Close()
	g.as(rootKey, "GET", "/?max-buckets=1000", "").want(200, "<Name>a001000<")
	third := open()
	defer third.Body.Close()
	if text, err := io.ReadAll(third.Body); err != nil || bytes.Count(text, []byte("<Bucket>")) != 100_000 || third.Header.Get("Content-Type") != "application/xml" {
		t.Fatalf("%d bytes with %v: %v", len(text), third.Header, err)
	}
	if _, err := io.Copy(io.Discard, io.MultiReader(first.Body, second.Body)); err == nil {
		t.Error("three long lists were in memory at once")
	}
}

func TestListOfTooManyBucketsNamesItsLimit(t *testing.T) {
	g := startWithBuckets(t, 100_001, nil)
	g.as(rootKey, "GET", "/", "").want(400, "more than 100000 buckets")
	g.as(rootKey, "GET", "/?max-buckets=2", "").want(200, "<ContinuationToken>a000002<")
}

func TestListingsOfOneMoreThanAPage(t *testing.T) {
	const entries = 1001
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/old", "").want(200, "")
	g.as(rootKey, "PUT", "/old?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>").want(200, "")
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	upload := textsOf(g.as(rootKey, "POST", "/old/parts?uploads", "").want(200, "").body, "UploadId")[0]
	for i := range entries {
		must(g.buckets.Put(t.Context(), "bkt", &objects.Object{Key: fmt.Sprint(i, "/a")}, strings.NewReader("x"), 1, objects.PutOptions{}))
		must(g.buckets.Put(t.Context(), "old", &objects.Object{Key: "a"}, strings.NewReader("x"), 1, objects.PutOptions{}))
		must(g.buckets.Begin(t.Context(), "bkt", &objects.Object{Key: "a"}))
		must(g.buckets.PutPart(t.Context(), "old", "parts", upload, i+1, strings.NewReader("x"), 1, nil))
	}
	parameters := map[string]string{"NextMarker": "marker", "NextContinuationToken": "continuation-token", "NextKeyMarker": "key-marker",
		"NextVersionIdMarker": "version-id-marker", "NextUploadIdMarker": "upload-id-marker", "NextPartNumberMarker": "part-number-marker"}
	for target, element := range map[string]string{
		"/bkt?list-type=2&max-keys=1001": "Key",
		"/bkt?list-type=2&metadata=true": "Key",
		"/bkt?delimiter=%2F":             "CommonPrefixes><Prefix",
		"/bkt?versions&delimiter=%2F":    "CommonPrefixes><Prefix",
		"/old?versions":                  "VersionId",
		"/old?versions&metadata=true":    "VersionId",
		"/bkt?uploads":                   "UploadId",
		"/old/parts?uploadId=" + upload:  "PartNumber",
	} {
		seen := map[string]bool{}
		for next, more := target, true; more; {
			body := g.as(rootKey, "GET", next, "").want(200, "").body
			for _, text := range textsOf(body, element) {
				if seen[text] {
					t.Fatalf("%s repeats %s", next, text)
				}
				seen[text] = true
			}
			next, more = target, strings.Contains(body, "<IsTruncated>true")
			for marker, parameter := range parameters {
				for _, text := range textsOf(body, marker) {
					next += "&" + parameter + "=" + url.QueryEscape(text)
				}
			}
		}
		if len(seen) != entries {
			t.Errorf("%s lists %d entries", target, len(seen))
		}
	}

	// The deletions of one request run at the same time, here all on one key.
	var doomed strings.Builder
	for _, id := range textsOf(g.as(rootKey, "GET", "/old?versions", "").body, "VersionId") {
		fmt.Fprintf(&doomed, "<Object><Key>a</Key><VersionId>%s</VersionId></Object>", id)
	}
	g.as(rootKey, "POST", "/old?delete", "<Delete>"+doomed.String()+"<Object><Key>b</Key></Object></Delete>").want(400, "1000")
	g.as(rootKey, "POST", "/old?delete", "<Delete>"+doomed.String()+"</Delete>").want(200, "")
	if left := textsOf(g.as(rootKey, "GET", "/old?versions", "").body, "VersionId"); len(left) != 1 {
		t.Errorf("%d versions are left", len(left))
	}
}
