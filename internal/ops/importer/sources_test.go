package importer

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"weed/filer/objects"
	"weed/internal/ops/gateway"
	"weed/internal/test/seeded"
	"weed/s3/checksum"
)

// TestSplitListings: SeaweedFS 4.09 sends the versions of a page first, with whole seconds, and MinIO of autumn 2022 the delete markers.
func TestSplitListings(t *testing.T) {
	seeded.Check(t, func(r *rapid.T) {
		w := newWorld(t)
		w.split, w.pageSize = rapid.SampledFrom([]string{"Version", "DeleteMarker"}).Draw(r, "first"), rapid.IntRange(2, 12).Draw(r, "page")
		perSecond := rapid.Int64Range(1, 9).Draw(r, "writes in a second")
		for _, mode := range []Mode{Copy, Copy, Finish} {
			for range rapid.IntRange(0, 8).Draw(r, "writes") {
				v := fakeVersion{marker: rapid.Bool().Draw(r, "marker")}
				if !v.marker {
					v.content = fmt.Sprint(w.clock)
				}
				w.add(rapid.SampledFrom([]string{"a", "ab", "b"}).Draw(r, "key"), v).second = w.clock / perSecond
			}
			if _, report, err := w.run(mode, ""); err != nil || report != "" {
				r.Fatalf("%v\n%s", err, report)
			}
			if there, here := w.there(), w.stored(); !slices.Equal(there, here) {
				r.Fatalf("the source has\n%s\nand the cluster has\n%s", strings.Join(there, "\n"), strings.Join(here, "\n"))
			}
		}
	})
}

// rewriteListings lets the source send other listings of versions.
func (w *world) rewriteListings(rewrite func(page string) string) {
	w.before = func(out http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Has("versions") {
			var page strings.Builder
			w.list(&page, r.URL.Query())
			fmt.Fprint(out, rewrite(page.String()))
		}
		return r.URL.Query().Has("versions")
	}
}

func TestTheLatestVersionIsCurrentWhereverItIsListed(t *testing.T) {
	w := newWorld(t)
	old, latest := w.add("a", fakeVersion{content: "old"}), w.add("a", fakeVersion{id: "null", content: "new"})
	w.rewriteListings(func(string) string {
		return "<ListVersionsResult>" + old.entry("Version", "a", false) + latest.entry("Version", "a", true) + "</ListVersionsResult>"
	})
	w.want(Finish, "")
	w.wantSame()
}

func TestFinishAsksAnotherWitness(t *testing.T) {
	w := newWorld(t)
	w.pageSize = 10
	w.add("deleted", fakeVersion{content: "one"})
	w.add("live", fakeVersion{marker: true})
	w.add("same", fakeVersion{content: "one"})
	omitted := map[string]*fakeVersion{"deleted": w.add("deleted", fakeVersion{marker: true}), "live": w.add("live", fakeVersion{content: "one"}),
		"missing": w.add("missing", fakeVersion{content: "one"})}
	w.rewriteListings(func(page string) string {
		for key, v := range omitted {
			page = strings.NewReplacer(v.entry("Version", key, true), "", v.entry("DeleteMarker", key, true), "").Replace(page)
		}
		return page
	})
	_, report, err := w.run(Finish, "")
	for _, want := range []string{`"deleted": the source gives its clients no object`, `"live": the source gives its clients an object of 3 bytes`, `"missing": it is missing`} {
		if !errors.Is(err, ErrNotFinished) || strings.Count(report, "\n") != 3 || !strings.Contains(report, `differs: bucket "photos", key `+want) {
			t.Fatalf("%v, want %s in:\n%s", err, want, report)
		}
	}
	if _, report, err := w.run(Finish, report); err != nil {
		t.Errorf("%v\n%s", err, report)
	}
}

func TestABusySourceIsGivenTime(t *testing.T) {
	w := newWorld(t)
	for i := range 30 {
		w.add(fmt.Sprint(i), fakeVersion{content: "one"})
	}
	w.before = func(out http.ResponseWriter, r *http.Request) bool {
		return strings.HasPrefix(r.URL.Path, "/photos/") && w.waited.Load() < int64(10*time.Second) && refuse(out, http.StatusServiceUnavailable, "SlowDown")
	}
	if im := w.want(Copy, ""); im.throttle.cuts == 0 {
		t.Error("the concurrency was never lowered")
	}
	w.wantSame()

	// An object for which the source is always busy fails alone.
	w.add("damaged", fakeVersion{content: "one"})
	w.add("later", fakeVersion{content: "one"})
	w.before = func(out http.ResponseWriter, r *http.Request) bool {
		return r.URL.Path == "/photos/damaged" && refuse(out, http.StatusServiceUnavailable, "SlowDown")
	}
	if im, report, _ := w.run(Copy, ""); im.Report.Failures() != 1 || im.Tally.Copied.Load() != 1 {
		t.Errorf("%d are copied:\n%s", im.Tally.Copied.Load(), report)
	}
}

func TestThrottleFollowsTheSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		throttle, results := newThrottle(8, time.Now), make(chan error)
		ctx, cancel := context.WithCancel(t.Context())
		var running atomic.Int64
		var workers sync.WaitGroup
		for range 8 {
			workers.Go(func() {
				for ctx.Err() == nil {
					_ = throttle.do(ctx, func() error { running.Add(1); defer running.Add(-1); return <-results })
				}
			})
		}
		busy := sourceError{&gateway.Error{Status: http.StatusServiceUnavailable}}
		for _, step := range []struct {
			result      error
			times, want int
		}{{nil, 0, 8}, {busy, 8, 4}, {busy, 20, 1}, {nil, 1, 2}, {nil, 100, 8}} {
			for range step.times {
				synctest.Wait()
				results <- step.result
			}
			if synctest.Wait(); running.Load() != int64(step.want) {
				t.Errorf("%d run after %d times %v, want %d", running.Load(), step.times, step.result, step.want)
			}
		}
		cancel()
		close(results)
		workers.Wait()
	})
}

func TestOneEntryDoesNotStopTheOthers(t *testing.T) {
	w := newWorld(t)
	w.add("bell\a", fakeVersion{content: "one"})
	w.add("escape\x1b", fakeVersion{content: "one"})
	w.add("timeless", fakeVersion{content: "one"}).second = 0
	w.add("x//y", fakeVersion{content: "one"})
	w.add("z", fakeVersion{content: "one"})
	w.rewriteListings(strings.NewReplacer("%07", "&#x7;", "%1B", "\x1b", "1970-01-01T00:00:00.005Z", "never").Replace)
	rewrite := w.before
	w.before = func(out http.ResponseWriter, r *http.Request) bool {
		return strings.Contains(r.URL.Path+r.URL.Query().Get("prefix"), "//") && refuse(out, http.StatusBadRequest, "InvalidObjectName") || rewrite(out, r)
	}
	im := w.want(Copy, `it can't be read: the source lists it with the time "never"`)
	delete(w.keys, "timeless")
	delete(w.keys, "x//y")
	if w.wantSame(); im.Report.differences != 2 {
		t.Errorf("%d differences", im.Report.differences)
	}
}

func TestTheMarkerOfAPageMayBeUnencoded(t *testing.T) {
	for _, c := range []struct{ keys, marker, want string }{
		{"a%2Bb", "a%2Bb", "a+b"}, {"a%2Bb", "a+b", "a+b"}, {"a+b a%2Bb", "a+b", "a+b"}, {"a+b", "a+b", "a b"},
		{"100%25", "100%", "100%"}, {"%2541", "%41", "%41"}, {"%2541 A", "%41", "A"}, {"a+b", "a+b%5Bcache%5D", "a b[cache]"},
	} {
		page := "<ListVersionsResult><EncodingType>url</EncodingType><IsTruncated>true</IsTruncated><NextKeyMarker>" + c.marker + "</NextKeyMarker>"
		for key := range strings.FieldsSeq(c.keys) {
			page += "<Version><Key>" + key + "</Key></Version>"
		}
		if _, next, err := parseListing([]byte(page+"</ListVersionsResult>"), true); err != nil || next.Get("key-marker") != c.want {
			t.Errorf("%+v: %v, %v", c, next, err)
		}
	}
}

// inParts returns a version with the parts "one" and "two", and a checksum.
func inParts(a checksum.Algorithm, sum string) fakeVersion {
	one, two := md5.Sum([]byte("one")), md5.Sum([]byte("two"))
	v := fakeVersion{content: "onetwo", parts: []int{3, 3}, header: http.Header{"Etag": {checksum.MultipartETag([][]byte{one[:], two[:]})}}}
	v.header.Set(a.Header(), sum)
	return v
}

func TestCompositeChecksumsWithoutTheirNumber(t *testing.T) {
	for _, a := range []checksum.Algorithm{checksum.CRC32, checksum.SHA256} {
		sumOf := func(text string) []byte { h := a.New(); h.Write([]byte(text)); return h.Sum(nil) }
		composite, whole := a.Combine(checksum.Composite, []checksum.Part{{Sum: sumOf("one")}, {Sum: sumOf("two")}}), checksum.Encode(sumOf("onetwo"))
		w := newWorld(t)
		w.add("bare", inParts(a, strings.TrimSuffix(composite, "-2")))
		w.add("bare too", inParts(a, strings.TrimSuffix(composite, "-2")))
		w.add("numbered", inParts(a, composite))
		w.add("whole", inParts(a, whole))
		w.add("wrong", inParts(a, checksum.Encode(sumOf("other"))))
		if im, report, _ := w.run(Copy, "", func(im *Import) { im.Workers = 1 }); im.Report.Failures() != 1 || !strings.Contains(report, `"wrong"`) {
			t.Errorf("%s:\n%s", a.Name(), report)
		}
		delete(w.keys, "wrong")
		w.contents = 0
		if w.want(Finish, ""); w.contents > 0 {
			t.Errorf("%s: %d contents were read again", a.Name(), w.contents)
		}
		for key, want := range map[string]string{"bare": composite, "bare too": composite, "numbered": composite, "whole": whole} {
			o, _, err := w.here.Versions().Get(t.Context(), "photos", key, w.keys[key][0].id, func(*objects.Object) (int64, int64, error) { return 0, 0, nil })
			if err != nil || !slices.Equal(o.Checksums, []objects.Checksum{{Algorithm: a.Name(), Value: want, Composite: want == composite}}) {
				t.Errorf("%s of %s: %+v, %v", a.Name(), key, o, err)
			}
		}
	}
}

func TestPartsAreAskedForBeforeTheContent(t *testing.T) {
	w, asked := newWorld(t), 0
	w.add("film", inParts(checksum.CRC32, ""))
	w.before = func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Has("partNumber") && w.contents == 0 {
			asked++
		}
		return false
	}
	if w.want(Copy, ""); asked != 2 || w.contents != 1 {
		t.Errorf("%d parts were asked for first, and the content %d times", asked, w.contents)
	}
	w.wantSame()
}

func zipped(text string) string {
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	_, _ = io.WriteString(z, text)
	_ = z.Close()
	return out.String()
}

// rewriteContents lets the source send other contents, without a length. rewrite returns the content and its encoding.
func (w *world) rewriteContents(rewrite func(stored string, takesGzip bool) (content, encoding string)) {
	w.before = func(out http.ResponseWriter, r *http.Request) bool {
		key, isObject := strings.CutPrefix(r.URL.Path, "/photos/")
		if !isObject || r.URL.Query().Has("tagging") {
			return false
		}
		stored := w.keys[key][0].content
		content, encoding := rewrite(stored, r.Header.Get("Accept-Encoding") == "gzip")
		if out.Header().Set("Content-Encoding", encoding); content == stored {
			out.Header().Set("Content-Length", strconv.Itoa(len(stored)))
		}
		_ = http.NewResponseController(out).Flush()
		fmt.Fprint(out, content)
		return true
	}
}

func TestTheStoredBytesAreImported(t *testing.T) {
	text, unchecked := strings.Repeat("a", 9999), func(im *Import) { im.SkipETagCheck = true }
	for stored, rewrite := range map[string]func(string, bool) (string, string){
		zipped(text): func(stored string, takesGzip bool) (string, string) { // as Google Cloud Storage
			if takesGzip {
				return stored, "gzip"
			}
			return text, ""
		},
		text: func(stored string, takesGzip bool) (string, string) { // as a proxy that compresses
			if takesGzip {
				return zipped(stored), "gzip"
			}
			return stored, ""
		},
	} {
		w := newWorld(t)
		w.add("a", fakeVersion{content: stored})
		w.rewriteContents(rewrite)
		w.want(Finish, "", unchecked)
		w.wantSame()
	}

	w := newWorld(t)
	w.add("a", fakeVersion{content: zipped(text)})
	w.add("empty", fakeVersion{})
	w.rewriteContents(func(string, bool) (string, string) { return text, "" })
	if _, report, err := w.run(Copy, "", unchecked); err == nil || strings.Count(report, "its content is longer") != 2 || len(w.stored()) > 0 {
		t.Errorf("%v, stored %q\n%s", err, w.stored(), report)
	}
}
