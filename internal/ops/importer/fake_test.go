package importer

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/gob"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weed/filer"
	"weed/filer/objects"
	"weed/filer/objects/objectstest"
	"weed/filer/store/storetest/memory"
	"weed/internal/meta/format"
)

// fakeVersion is a version at the fake source.
type fakeVersion struct {
	id, content, tag string
	marker, unlisted bool
	second           int64
	header           http.Header
	parts            []int // their sizes
}

// world is a fake source with the versioned bucket "photos", and a cluster in memory.
type world struct {
	t      *testing.T
	here   *objects.Buckets
	disk   *objectstest.Disk
	source *Source
	waited atomic.Int64 // the fake time, which passes only while the import waits

	mu       sync.Mutex
	keys     map[string][]*fakeVersion // from new to old
	settings map[string]string
	clock    int64
	reversed bool   // the listing has the keys in descending order
	split    string // the kind of entry that comes first in each page, or ""
	pageSize int
	contents int // that were asked for
	// before, unless nil, may answer a request in place of the source.
	before func(http.ResponseWriter, *http.Request) bool
}

func newWorld(t *testing.T) *world {
	s := memory.New(filer.StoreOptions())
	disk := objectstest.NewDisk()
	here, err := objectstest.Open(disk, s)
	if err = cmp.Or(err, format.Raise(t.Context(), s, s)); err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, here: here, disk: disk, keys: map[string][]*fakeVersion{}, clock: 1e9, pageSize: 3,
		settings: map[string]string{"versioning": "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"}}
	server := httptest.NewServer(w)
	endpoint, _ := url.Parse(server.URL)
	w.source = NewSource(endpoint, Key{AccessKey: "old", Secret: "secret"}, "")
	w.source.now = func() time.Time { return time.Unix(0, w.waited.Load()) }
	w.source.pause = func(ctx context.Context, d time.Duration) bool { w.waited.Add(int64(d)); return ctx.Err() == nil }
	t.Cleanup(server.Close)
	t.Cleanup(w.source.Close)
	return w
}

// add gives a key a new latest version.
func (w *world) add(key string, v fakeVersion) *fakeVersion {
	w.clock++
	v.id, v.second = cmp.Or(v.id, fmt.Sprint("id-", w.clock)), w.clock
	w.keys[key] = append([]*fakeVersion{&v}, slices.DeleteFunc(w.keys[key], func(old *fakeVersion) bool { return old.id == v.id })...)
	return &v
}

func refuse(out http.ResponseWriter, status int, code string) bool {
	out.WriteHeader(status)
	fmt.Fprintf(out, "<Error><Code>%s</Code><Message>Refused.</Message></Error>", code)
	return true
}

func (w *world) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.t.Errorf("the import has sent %s %s", r.Method, r.URL)
	}
	query, key := r.URL.Query(), strings.TrimPrefix(r.URL.Path, "/photos/")
	switch name := strings.TrimSuffix(r.URL.RawQuery, "="); {
	case w.before != nil && w.before(out, r):
	case r.URL.Path == "/":
		fmt.Fprint(out, "<ListAllMyBucketsResult><Buckets><Bucket><Name>photos</Name></Bucket></Buckets></ListAllMyBucketsResult>")
	case r.URL.Path != "/photos":
		w.serveVersion(out, r, key)
	case query.Has("versions"):
		w.list(out, query)
	case query.Has("list-type"):
		w.listCurrent(out)
	case w.settings[name] != "":
		fmt.Fprint(out, w.settings[name])
	default:
		refuse(out, http.StatusNotFound, "NoSuchConfiguration")
	}
}

func (v *fakeVersion) entry(kind, key string, latest bool) string {
	return fmt.Sprintf("<%s><Key>%s</Key><VersionId>%s</VersionId><IsLatest>%v</IsLatest><LastModified>%s</LastModified><ETag>%q</ETag><Size>%d</Size></%[1]s>",
		kind, url.QueryEscape(key), v.id, latest, time.Unix(v.second, 5e6).UTC().Format(time.RFC3339Nano), v.etag(), len(v.content))
}

// list has the number of the next entry as its marker.
func (w *world) list(out io.Writer, query url.Values) {
	var entries []string
	keys := slices.Sorted(maps.Keys(w.keys))
	if w.reversed {
		slices.Reverse(keys)
	}
	for _, key := range keys {
		for i, v := range w.keys[key] {
			if kind := map[bool]string{false: "Version", true: "DeleteMarker"}[v.marker]; !v.unlisted && strings.HasPrefix(key, query.Get("prefix")) {
				entries = append(entries, v.entry(kind, key, i == 0))
			}
		}
	}
	from, _ := strconv.Atoi(query.Get("key-marker"))
	asked, _ := strconv.Atoi(query.Get("max-keys"))
	to := min(from+min(asked, w.pageSize), len(entries))
	var first, second string
	for _, entry := range entries[from:to] {
		if strings.HasPrefix(entry, "<"+w.split) {
			first += entry
		} else {
			second += entry
		}
	}
	fmt.Fprintf(out, "<ListVersionsResult>%s<EncodingType>url</EncodingType><IsTruncated>%v</IsTruncated><NextKeyMarker>%d</NextKeyMarker></ListVersionsResult>",
		first+second, to < len(entries), to)
}

func (w *world) listCurrent(out io.Writer) {
	fmt.Fprint(out, "<ListBucketResult><EncodingType>url</EncodingType>")
	for _, key := range slices.Sorted(maps.Keys(w.keys)) {
		if all := w.keys[key]; len(all) > 0 && !all[0].marker && !all[0].unlisted {
			fmt.Fprint(out, all[0].entry("Contents", key, false))
		}
	}
	fmt.Fprint(out, "</ListBucketResult>")
}

func (v *fakeVersion) etag() string {
	return cmp.Or(v.header.Get("ETag"), fmt.Sprintf("%x", md5.Sum([]byte(v.content))))
}

func (w *world) serveVersion(out http.ResponseWriter, r *http.Request, key string) {
	id := r.URL.Query().Get("versionId")
	i := slices.IndexFunc(w.keys[key], func(v *fakeVersion) bool { return v.id == id || id == "" })
	if i < 0 {
		refuse(out, http.StatusNotFound, "NoSuchVersion")
		return
	}
	switch v := w.keys[key][i]; {
	case v.marker && id == "":
		refuse(out, http.StatusNotFound, "NoSuchKey")
	case v.marker:
		refuse(out, http.StatusMethodNotAllowed, "MethodNotAllowed")
	case r.URL.Query().Has("tagging") && v.tag == "":
		fmt.Fprint(out, "<Tagging><TagSet/></Tagging>")
	case r.URL.Query().Has("tagging"):
		fmt.Fprintf(out, "<Tagging><TagSet><Tag><Key>tag</Key><Value>%s</Value></Tag></TagSet></Tagging>", v.tag)
	case r.URL.Query().Has("attributes"):
		refuse(out, http.StatusNotImplemented, "NotImplemented")
	case r.URL.Query().Has("partNumber"):
		n, _ := strconv.Atoi(r.URL.Query().Get("partNumber"))
		out.Header().Set("Content-Length", strconv.Itoa(v.parts[n-1]))
		out.Header().Set("X-Amz-Mp-Parts-Count", strconv.Itoa(len(v.parts)))
	default:
		if maps.Copy(out.Header(), v.header); v.tag != "" {
			out.Header().Set("X-Amz-Tagging-Count", "1")
		}
		if r.Method == http.MethodGet && r.Header.Get("Range") == "" {
			w.contents++
		}
		out.Header().Set("ETag", strconv.Quote(v.etag()))
		out.Header().Set("Content-Type", "text/plain")
		out.Header().Set("X-Amz-Version-Id", v.id)
		http.ServeContent(out, r, "", time.Unix(v.second, 0), strings.NewReader(v.content))
	}
}

func viaGob[T any](t *testing.T, in *T) (out T) {
	var wire bytes.Buffer
	if err := cmp.Or(gob.NewEncoder(&wire).Encode(in), gob.NewDecoder(&wire).Decode(&out)); err != nil {
		t.Error(err)
	}
	return out
}

func (w *world) target(ctx context.Context, call *objects.ImportCall, content io.Reader) (objects.ImportResult, error) {
	received := viaGob(w.t, call)
	r, err := received.Serve(ctx, w.here, content)
	return viaGob(w.t, &r), err
}

// run returns the run with its report. accepted is an earlier report.
func (w *world) run(mode Mode, accepted string, changes ...func(*Import)) (im *Import, report string, err error) {
	var out strings.Builder
	im = &Import{Source: w.source, Target: w.target, Report: &Report{Out: &out}, Mode: mode, Workers: 4}
	for _, change := range changes {
		change(im)
	}
	err = cmp.Or(im.Report.Accept(strings.NewReader(accepted)), im.Run(w.t.Context()))
	return im, out.String(), err
}

// want runs the import, which must succeed with a report that contains a text, or with none.
func (w *world) want(mode Mode, text string, changes ...func(*Import)) *Import {
	w.t.Helper()
	im, report, err := w.run(mode, "", changes...)
	if err != nil || !strings.Contains(report, text) || text == "" && report != "" {
		w.t.Fatalf("%v, want %q in the report:\n%s", err, text, report)
	}
	return im
}

// there and stored describe all versions of each side in the same words.
func (w *world) there() (all []string) {
	for _, key := range slices.Sorted(maps.Keys(w.keys)) {
		for i, v := range w.keys[key] {
			all = append(all, fmt.Sprintf("%s %s %d %v %v %s %s", key, v.id, v.second, i == 0, v.marker, v.content, v.tag))
		}
	}
	return all
}

func (w *world) stored() (all []string) {
	page, err := w.here.Versions().List(w.t.Context(), "photos", objects.VersionOptions{Limit: 1000})
	for i := 0; i < len(page.Versions) && err == nil; i++ {
		v := &page.Versions[i]
		var content []byte
		o, body, failure := w.here.Versions().Get(w.t.Context(), "photos", v.Key, v.Version(), func(o *objects.Object) (int64, int64, error) { return 0, o.Size, nil })
		if o == nil || !o.DeleteMarker {
			if err = failure; err != nil {
				break
			}
			content, err = io.ReadAll(body)
		}
		all = append(all, fmt.Sprintf("%s %s %d %v %v %s %s", v.Key, v.Version(), v.Modified.Unix(), v.Latest, v.DeleteMarker, content, o.Tags["tag"]))
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return all
}

func (w *world) wantSame() {
	w.t.Helper()
	if there, here := w.there(), w.stored(); !slices.Equal(there, here) {
		w.t.Fatalf("the source has\n%s\nand the cluster has\n%s", strings.Join(there, "\n"), strings.Join(here, "\n"))
	}
}

func (w *world) bucket() *objects.Bucket {
	b, err := w.here.Bucket(w.t.Context(), "photos")
	if err != nil {
		w.t.Fatal(err)
	}
	return b
}
