package importer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"pgregory.net/rapid"

	"weed/filer/objects"
	"weed/internal/minio"
	"weed/internal/test/seeded"
	"weed/internal/test/testfiles"
)

// TestRunsFollowTheSource changes the source between runs, also in the middle of a key's history, and lets some reads fail.
func TestRunsFollowTheSource(t *testing.T) {
	seeded.Check(t, func(r *rapid.T) {
		w := newWorld(t)
		w.reversed = rapid.IntRange(0, 3).Draw(r, "reversed") == 0
		for range rapid.IntRange(1, 4).Draw(r, "runs") {
			for range rapid.IntRange(0, 6).Draw(r, "changes") {
				w.change(r)
			}
			if unreadable := fmt.Sprint("id-", w.clock-rapid.Int64Range(-1, 3).Draw(r, "unreadable")); !w.reversed {
				w.before = func(out http.ResponseWriter, r *http.Request) bool {
					return r.URL.Query().Get("versionId") == unreadable && refuse(out, http.StatusForbidden, "InvalidObjectState")
				}
			}
			if _, report, err := w.run(Copy, ""); err != nil {
				r.Fatalf("%v\n%s", err, report)
			}
			w.before = nil
		}
		if _, report, err := w.run(Copy, ""); err != nil || report != "" && !w.reversed {
			r.Fatalf("%v\n%s", err, report)
		}
		w.contents = 0
		if _, report, err := w.run(Finish, ""); err != nil || report != "" || w.contents > 0 && !w.reversed {
			r.Fatalf("%v, after %d contents\n%s", err, w.contents, report)
		}
		if there, here := w.there(), w.stored(); !slices.Equal(there, here) {
			r.Fatalf("the source has\n%s\nand the cluster has\n%s", strings.Join(there, "\n"), strings.Join(here, "\n"))
		}
	})
}

// These versions look like a split page, so the import asks for their order. The source then lists the longer key first.
func TestOrderIsSettledWithASourceThatListsBackwards(t *testing.T) {
	w := newWorld(t)
	w.reversed, w.pageSize = true, 10
	w.add("a", fakeVersion{content: "first"})
	marker, late := w.add("a", fakeVersion{marker: true}), w.add("a", fakeVersion{content: "replicated late"})
	w.keys["a"][0], w.keys["a"][1] = marker, late
	w.add("a", fakeVersion{marker: true})
	w.add("ab", fakeVersion{marker: true})
	w.want(Finish, "")
	w.wantSame()
}

func (w *world) change(r *rapid.T) {
	key := rapid.SampledFrom([]string{"a", "a b+ü", "z/"}).Draw(r, "key")
	versions := w.keys[key]
	switch kind := rapid.IntRange(0, 5).Draw(r, "kind"); {
	case kind == 0 && len(versions) > 0:
		i := rapid.IntRange(0, len(versions)-1).Draw(r, "removed")
		w.keys[key] = slices.Delete(versions, i, i+1)
	case kind == 1 && len(versions) > 0:
		if v := rapid.SampledFrom(versions).Draw(r, "tagged"); !v.marker {
			v.tag = rapid.SampledFrom([]string{"", "x", "y"}).Draw(r, "tag")
		}
	default:
		v := fakeVersion{id: rapid.SampledFrom([]string{"", "", "null"}).Draw(r, "id"), marker: kind == 2}
		if !v.marker {
			v.content = rapid.SampledFrom([]string{"", "same", fmt.Sprint(w.clock)}).Draw(r, "content")
		}
		if added := w.add(key, v); kind == 3 { // as replication between two MinIOs does it
			w.keys[key] = slices.Insert(w.keys[key][1:], rapid.IntRange(0, len(w.keys[key])-1).Draw(r, "place"), added)
		}
	}
}

func TestDryRunChangesNothingAndALaterRunReadsNothing(t *testing.T) {
	w := newWorld(t)
	w.add("a", fakeVersion{content: "one"})
	w.add("a", fakeVersion{marker: true})
	dry := w.want(DryRun, "")
	if _, err := w.here.Bucket(t.Context(), "photos"); !errors.Is(err, objects.ErrNoBucket) || w.contents > 0 || dry.Tally.Copied.Load() != 2 || dry.Tally.Bytes.Load() != 3 {
		t.Errorf("the dry run has read %d contents, and counts %d versions; the bucket: %v", w.contents, dry.Tally.Copied.Load(), err)
	}
	w.want(Copy, "")
	w.before = func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.HasPrefix(r.URL.Path, "/photos/") {
			t.Errorf("a run without changes has sent %s %s", r.Method, r.URL)
		}
		return false
	}
	if again := w.want(Copy, ""); again.Tally.Same.Load() != 2 {
		t.Errorf("%d versions are the same", again.Tally.Same.Load())
	}
}

func TestOnlyA404ForTheVersionDeletesIt(t *testing.T) {
	w := newWorld(t)
	object, marker := w.add("a", fakeVersion{content: "one"}), w.add("a", fakeVersion{marker: true})
	w.want(Copy, "")
	object.unlisted, marker.unlisted = true, true
	w.want(Copy, "")
	w.wantSame()

	for name, answer := range map[string]func(http.ResponseWriter){
		"a proxy":   func(out http.ResponseWriter) { out.WriteHeader(http.StatusNotFound) },
		"no bucket": func(out http.ResponseWriter) { refuse(out, http.StatusNotFound, "NoSuchBucket") },
		"no right":  func(out http.ResponseWriter) { refuse(out, http.StatusForbidden, "AccessDenied") },
		"no quorum": func(out http.ResponseWriter) { refuse(out, http.StatusServiceUnavailable, "SlowDownRead") },
	} {
		for _, path := range []string{"/photos/", "/photos"} {
			w.before = func(out http.ResponseWriter, r *http.Request) bool {
				if strings.HasPrefix(r.URL.Path, path) {
					answer(out)
				}
				return strings.HasPrefix(r.URL.Path, path)
			}
			if _, report, err := w.run(Finish, ""); err == nil || !w.bucket().Importing {
				t.Errorf("%s at %s: %v\n%s", name, path, err, report)
			}
			w.wantSame()
		}
	}
	w.before = func(out http.ResponseWriter, r *http.Request) bool {
		_, err := fmt.Fprint(out, "<ListAllMyBucketsResult/>")
		return err == nil
	}
	w.want(Copy, `differs: bucket "photos": the source no longer lists it`)
	w.wantSame()

	w.before, w.keys = nil, nil
	if im := w.want(Copy, ""); im.Tally.Removed.Load() != 2 || len(w.stored()) > 0 {
		t.Errorf("the deletions have left %q", w.stored())
	}
}

func TestNamedKeysAreImportedWithoutAListing(t *testing.T) {
	w := newWorld(t)
	named := func(im *Import) { im.Unlisted = map[string][]string{"photos": {"r/s", "none"}} }
	w.add("r", fakeVersion{content: "listed"})
	for _, content := range []string{"one", "two"} {
		w.add("r/s", fakeVersion{content: content, tag: content, unlisted: true})
		w.want(Copy, `key "none": the file of keys names it, but the source has no current version`, named)
		w.wantSame()
	}
	w.keys["r/s"][1].tag = "changed"
	w.want(Finish, `key "r/s": the source does not list it, so its older versions can't be found`, named)
	w.wantSame()
}

func TestImportDoesNotFinishWithoutTheRightDrives(t *testing.T) {
	w := newWorld(t)
	w.add("r", fakeVersion{content: "listed"})
	hidden := w.add("r/s", fakeVersion{content: "hidden"})
	w.want(Copy, "")
	hidden.unlisted, w.source.isMinIO = true, true
	other := t.TempDir()
	testfiles.Write(t, filepath.Join(other, ".minio.sys/format.json"), nil)
	testfiles.Write(t, filepath.Join(other, "photos/else/xl.meta"), nil)
	for want, drives := range map[string]minio.Drives{"newer such keys": nil, "lack some of its keys": {minio.Drive(other)}} {
		if _, report, err := w.run(Finish, "", func(im *Import) { im.Drives = drives }); !errors.Is(err, ErrNotFinished) || !strings.Contains(report, want) {
			t.Errorf("%v, want %q in\n%s", err, want, report)
		}
	}
}

func TestContentsAreVerified(t *testing.T) {
	const otherMD5, crcOfOne = "00000000000000000000000000000000", "emyG8Q=="
	w := newWorld(t)
	w.add("etag", fakeVersion{content: "one", header: http.Header{"Etag": {otherMD5}}})
	w.add("checksum", fakeVersion{content: "two", header: http.Header{"X-Amz-Checksum-Crc32": {crcOfOne}}})
	w.add("by checksum", fakeVersion{content: "one", header: http.Header{"Etag": {"opaque"}, "X-Amz-Checksum-Crc32": {crcOfOne}}})
	w.add("by length", fakeVersion{content: "one", header: http.Header{"Etag": {"opaque"}}})
	im, report, err := w.run(Copy, "")
	if stored := w.stored(); err == nil || len(stored) != 2 || im.Tally.LengthOnly.Load() != 1 || !strings.Contains(report, "does not match its ETag") ||
		!strings.Contains(report, `failed: bucket "photos", key "checksum", version "id-1000000002": it can't be read: its content does not match its checksum CRC32`) {
		t.Errorf("%v, %d by length, stored %q\n%s", err, im.Tally.LengthOnly.Load(), stored, report)
	}
	delete(w.keys, "checksum")
	w.want(Copy, "", func(im *Import) { im.SkipETagCheck = true })
	w.wantSame()
}

func TestFinishNeedsAgreementToEachDifference(t *testing.T) {
	w := newWorld(t)
	w.add("secret\n", fakeVersion{content: "one"})
	w.add("plain", fakeVersion{content: "one"})
	w.before = func(out http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/photos/secret\n" {
			out.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(out, "<Error><Code>InvalidRequest</Code><Message>It uses Server Side Encryption.</Message></Error>")
		}
		return r.URL.Path == "/photos/secret\n"
	}
	const line = `differs: bucket "photos", key "secret\n", version "id-1000000001": it can't be read: ` + customerKeyText + "\n"
	_, dry, _ := w.run(DryRun, "")
	_, report, err := w.run(Finish, "differs: something else\n")
	if !errors.Is(err, ErrNotFinished) || !w.bucket().Importing || report != line || dry != line {
		t.Fatalf("%v\n%s\nthe dry run:\n%s", err, report, dry)
	}
	saved := []byte{0xff, 0xfe} // as PowerShell saves it
	for _, unit := range utf16.Encode([]rune(strings.ReplaceAll(report, "\n", "\r\n"))) {
		saved = binary.LittleEndian.AppendUint16(saved, unit)
	}
	if _, _, err := w.run(Finish, string(saved)); err != nil || w.bucket().Importing {
		t.Fatal(err)
	}
	w.want(Copy, finishedText)
}

func TestFinishedImportBringsNothingBack(t *testing.T) {
	w := newWorld(t)
	userRuns := 0
	users := func(im *Import) { im.Users = func(context.Context, bool) (int, error) { userRuns++; return 0, nil } }
	named := func(im *Import) { im.Buckets = []string{"photos"} }
	remove := func() {
		t.Helper()
		if err := w.here.RemoveBucket(t.Context(), "photos"); err != nil {
			t.Fatal(err)
		}
	}
	w.want(Copy, "")
	if _, err := Abandon(t.Context(), w.target, w.source.ID(), nil); err != nil {
		t.Fatal(err)
	}
	remove()
	w.want(Finish, "", users) // the trial has left no trace
	remove()
	userRuns = 0
	w.add("a", fakeVersion{content: "late"})
	w.want(Finish, deletedText, users)
	if _, err := w.here.Create(t.Context(), "photos", objects.Bucket{}); err != nil {
		t.Fatal(err)
	}
	w.want(Finish, finishedText, users)
	remove()
	w.want(Copy, "users: the import has finished before", users, named)
	w.want(Finish, "users: the import has finished before", users)
	if w.wantSame(); userRuns > 0 || w.bucket().Importing {
		t.Errorf("the users were imported %d more times, and the bucket is %+v", userRuns, w.bucket())
	}
}

func TestBucketThatWasLeftOutStaysOut(t *testing.T) {
	w := newWorld(t)
	w.before = func(out http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/" {
			fmt.Fprint(out, "<ListAllMyBucketsResult><Buckets><Bucket><Name>photos</Name></Bucket><Bucket><Name>No_Name</Name></Bucket></Buckets></ListAllMyBucketsResult>")
		}
		return r.URL.Path == "/"
	}
	_, taken := w.here.Create(t.Context(), "photos", objects.Bucket{})
	_, report, _ := w.run(Finish, "")
	if _, _, err := w.run(Finish, report); taken != nil || err != nil || strings.Count(report, "differs:") != 2 {
		t.Fatal(taken, err, report)
	}
	w.want(Finish, finishedText)
	if err := w.here.RemoveBucket(t.Context(), "photos"); err != nil || w.want(Finish, deletedText).Tally.Buckets.Load() > 0 {
		t.Errorf("the bucket has come back: %v", err)
	}
}

func TestFinishNoticesAWriter(t *testing.T) {
	for name, write := range map[string]func(*world){
		"a version":  func(w *world) { w.add("b", fakeVersion{content: "late"}) },
		"a deletion": func(w *world) { delete(w.keys, "a") },
		"a setting": func(w *world) {
			w.settings["tagging"] = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
		},
	} {
		w, reads := newWorld(t), 0
		w.add("a", fakeVersion{content: "one"})
		w.before = func(_ http.ResponseWriter, r *http.Request) bool {
			if r.URL.Query().Has("versioning") {
				if reads++; reads == 2 {
					write(w)
				}
			}
			return false
		}
		if _, report, err := w.run(Finish, ""); !errors.Is(err, ErrNotFinished) || !strings.HasPrefix(report, kindChanged) || !w.bucket().Importing {
			t.Errorf("%s: %v\n%s", name, err, report)
		}
		w.want(Finish, "")
		w.wantSame()
	}
}

// TestAWriterCannotBeAccepted: a key that is overwritten between the listing and the read must not become a difference that an operator agrees to.
func TestAWriterCannotBeAccepted(t *testing.T) {
	w := newWorld(t)
	w.add("w", fakeVersion{id: "null", content: "first"})
	w.before = func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/photos/w" {
			w.add("w", fakeVersion{id: "null", content: fmt.Sprint(w.clock)})
		}
		return false
	}
	_, report, _ := w.run(Finish, "")
	if _, again, err := w.run(Finish, report); !errors.Is(err, ErrNotFinished) || !strings.HasPrefix(again, kindChanged) || !w.bucket().Importing {
		t.Errorf("%v\n%s", err, again)
	}
}

func TestReportSaysWhatClientsGetInstead(t *testing.T) {
	w := newWorld(t)
	w.add("a", fakeVersion{content: "old"})
	cold := w.add("a", fakeVersion{content: "new"})
	w.before = func(out http.ResponseWriter, r *http.Request) bool {
		return r.URL.Query().Get("versionId") == cold.id && refuse(out, http.StatusForbidden, "InvalidObjectState")
	}
	w.want(Copy, "restored at the source first. Clients here get an older content as the current one\n")
	delete(w.settings, "versioning")
	w.want(Copy, "the source has deleted it and created it again. Run the import with -abandon")
}

func TestOnlyItsOwnBucketsAreWritten(t *testing.T) {
	w := newWorld(t)
	w.add("a", fakeVersion{content: "one"})
	if _, err := w.here.Create(t.Context(), "photos", objects.Bucket{}); err != nil {
		t.Fatal(err)
	}
	w.want(Copy, `differs: bucket "photos": a bucket of this name exists here`)
	if _, _, err := w.run(Copy, "", func(im *Import) { im.Buckets = []string{"photos"} }); err == nil || len(w.stored()) > 0 {
		t.Errorf("%v, stored %q", err, w.stored())
	}

	w = newWorld(t)
	w.want(Copy, "")
	if _, err := Abandon(t.Context(), w.target, "other:9000", nil); err == nil || !w.bucket().Importing {
		t.Errorf("another source: %v", err)
	}
	if opened, err := Abandon(t.Context(), w.target, w.source.ID(), nil); err != nil || len(opened) != 1 || w.bucket().Importing || w.bucket().Versioning != objects.Enabled {
		t.Errorf("%q, %v", opened, err)
	}
}

const someLifecycle = `<LifecycleConfiguration>
<Rule><ID>all</ID><Status>Enabled</Status><Filter/><Expiration><Days>1</Days><ExpiredObjectAllVersions>true</ExpiredObjectAllVersions></Expiration></Rule>
<Rule><ID>logs</ID><Status>Enabled</Status><Filter><Prefix>logs/</Prefix></Filter><Expiration><Days>3</Days></Expiration></Rule>
<Rule><ID>cold</ID><Status>Enabled</Status><Filter/><Expiration><Days>9</Days></Expiration><Transition><Days>1</Days></Transition></Rule>
<ExpiryUpdatedAt>2025-01-01T00:00:00Z</ExpiryUpdatedAt></LifecycleConfiguration>`

func eventRule(id, target, event string) string {
	return fmt.Sprintf("<QueueConfiguration><Id>%s</Id><Queue>arn:minio:sqs::%s:webhook</Queue><Event>s3:ObjectCreated:*</Event><Event>%s</Event></QueueConfiguration>",
		id, target, event)
}

func TestRulesComeWholeOrNotAtAll(t *testing.T) {
	var s settings
	err := errors.Join(s.takeLifecycle([]byte(someLifecycle)), s.takeEvents([]byte("<NotificationConfiguration>"+eventRule("reads", "hook", "s3:ObjectAccessed:*")+
		eventRule("good", "hook", "s3:ObjectRemoved:*")+eventRule("lost", "other", "s3:ObjectRemoved:*")+"</NotificationConfiguration>"), []string{"hook"}))
	if err != nil || strings.Count(s.record.Lifecycle, `"logs"`) != 1 || strings.Contains(s.record.Lifecycle, "cold") || len(s.events) != 1 || s.events[0].ID != "good" {
		t.Errorf("%v, %s, %+v", err, s.record.Lifecycle, s.events)
	}
	for i, want := range []string{`lifecycle rule 1 ("all"): `, `rule 3 ("cold"): Transition is not implemented`, "does not send s3:ObjectAccessed:*", `create the target "other"`} {
		if len(s.differences) != 4 || !strings.Contains(s.differences[i], want) {
			t.Fatalf("want %q in %q", want, s.differences)
		}
	}
	s.record.Name = "photos"
	for principal, taken := range map[string]bool{`"*"`: true, `{"AWS": ["*"]}`: true, `{"AWS": "arn:aws:iam::1:user/bob"}`: false} {
		policy := `{"Statement": {"Effect": "Allow", "Principal": ` + principal + `, "Action": "s3:GetObject", "Resource": "arn:aws:s3:::photos/*"}}`
		if err := s.takePolicy([]byte(policy), false); (err == nil) != taken {
			t.Errorf("a policy for %s: %v", principal, err)
		}
	}
}

func FuzzDocuments(f *testing.F) {
	f.Add([]byte(someLifecycle))
	f.Add([]byte("<NotificationConfiguration>" + eventRule("a", "hook", "s3:ObjectRemoved:*") + "</NotificationConfiguration>"))
	f.Add([]byte("<ListVersionsResult><Version><Key>a+b</Key><ETag>x-2</ETag><UserMetadata><x-amz-object-lock-mode>GOVERNANCE</x-amz-object-lock-mode></UserMetadata>" +
		"<UserTags>k=v</UserTags></Version><EncodingType>url</EncodingType><IsTruncated>true</IsTruncated><NextKeyMarker>a</NextKeyMarker></ListVersionsResult>"))
	f.Fuzz(func(t *testing.T, document []byte) {
		var s settings
		if s.takeLifecycle(document) == nil && s.takeEvents(document, []string{"hook"}) == nil && s.events.Check() != nil {
			t.Errorf("the event rules %+v are not valid", s.events)
		}
		page, next, err := parseListing(document, true)
		if err == nil && next != nil && next.Get("key-marker") == "" {
			t.Errorf("%d versions, and a next page without a marker", len(page))
		}
	})
}
