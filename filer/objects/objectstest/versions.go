package objectstest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/test/seeded"
)

// Options are what a store needs for Versions and VersionClients.
func Options() store.Options {
	return store.Options{FIDs: objects.FIDs, Size: objects.SizeOf, IsMarker: objects.IsMarker, IsExtended: objects.IsExtended}
}

// version is a version in the model. A delete marker has no content.
type version struct{ id, content string }

// model is a bucket, and what it must hold.
type model struct {
	name       string
	gateways   [2]*objects.Buckets // which know nothing of each other's changes
	versioning objects.Versioning
	quota      store.Usage
	keys       map[string][]version // newest first
	uploads    map[string]string    // by key: an open upload with one part, whose content is the key
}

var someKey = rapid.SampledFrom([]string{"a", "a/1", "a/2", "a\x00", "b/c/d", "c"})

// Versions does the same at random with a store and with a model: writes, deletions, changes of versioning and quotas, and listings at all page
// sizes. In the end no blob may be left. The store must have been opened with Options.
func Versions(t *testing.T, s store.Store) {
	t.Helper()
	round := 0
	seeded.Check(t, func(r *rapid.T) {
		round++
		disk, m := NewDisk(), &model{name: fmt.Sprint("versions", round), keys: map[string][]version{}, uploads: map[string]string{}}
		var filers [2]*filer
		for i := range m.gateways {
			var err error
			m.gateways[i], filers[i], err = open(disk, s)
			must(r, err)
		}
		settle := sync.OnceFunc(func() {
			for _, f := range filers { // Settle would drop thousands of fids that were never used
				must(r, s.ReleaseClaim(context.Background(), f.claim.ID, f.next))
			}
			Settle(t, disk, s)
		})
		defer settle() // the next round uses the same claims
		if _, err := m.gateways[0].Create(context.Background(), m.name, objects.Bucket{}); err != nil {
			r.Fatal(err)
		}
		r.Repeat(map[string]func(*rapid.T){"put": m.put, "put again": m.put, "upload": m.upload, "hide": m.hide, "remove": m.remove,
			"versioning": m.setVersioning, "quota": m.setQuota, "list": m.list, "read": m.read})
		m.read(r)
		m.emptyAndReplace(r)
		if settle(); disk.Len() != 0 {
			r.Fatalf("%d blobs are left", disk.Len())
		}
	})
}

func (m *model) some(t *rapid.T) *objects.Buckets {
	return m.gateways[rapid.IntRange(0, 1).Draw(t, "gateway")]
}

func must(t *rapid.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (m *model) held() (sum store.Usage) {
	for _, versions := range m.keys {
		for _, v := range versions {
			if v.content != "" {
				sum.Objects, sum.Bytes = sum.Objects+1, sum.Bytes+int64(len(v.content))
			}
		}
	}
	for key := range m.uploads {
		sum.Objects, sum.Bytes = sum.Objects+1, sum.Bytes+int64(len(key))
	}
	return sum
}

// with returns the versions of a key after a write.
func (m *model) with(key string, v version) []version {
	older := slices.Clone(m.keys[key])
	if m.versioning != objects.Enabled {
		older = slices.DeleteFunc(older, func(v version) bool { return v.id == objects.NullVersion })
	}
	return append([]version{v}, older...)
}

func (m *model) add(t *rapid.T, o *objects.Object, content string) {
	if (o.Version() == objects.NullVersion) == (m.versioning == objects.Enabled) {
		t.Fatalf("versioning is %q, and a write got the version %s", m.versioning, o.Version())
	}
	m.keys[o.Key] = m.with(o.Key, version{o.Version(), content})
}

func (m *model) put(t *rapid.T) {
	key, content := someKey.Draw(t, "key"), rapid.StringMatching("[a-z]{1,24}").Draw(t, "content")
	before, old := m.held(), m.keys[key]
	m.keys[key] = m.with(key, version{content: content})
	after := m.held()
	m.keys[key] = old
	o, err := m.some(t).Put(context.Background(), m.name, &objects.Object{Key: key}, strings.NewReader(content), -1, objects.PutOptions{})
	exceeds := m.quota.Bytes > 0 && after.Bytes > max(before.Bytes, m.quota.Bytes) || m.quota.Objects > 0 && after.Objects > max(before.Objects, m.quota.Objects)
	if exceeds != errors.Is(err, objects.ErrQuota) {
		t.Fatalf("from %v to %v under the quota %v: %v", before, after, m.quota, err)
	}
	if !exceeds {
		must(t, err)
		m.add(t, o, content)
	}
}

// upload opens an upload, or completes it.
func (m *model) upload(t *rapid.T) {
	ctx, b, key := context.Background(), m.some(t), someKey.Draw(t, "key")
	if id := m.uploads[key]; id != "" {
		parts, _, err := b.Parts(ctx, m.name, id, 0, 1)
		must(t, err)
		o, err := b.Complete(ctx, m.name, key, id, []objects.PartRef{{Number: 1, ETag: parts[0].ETag}}, objects.CompleteOptions{})
		must(t, err) // a completion adds nothing to what the bucket holds
		delete(m.uploads, key)
		m.add(t, o, key)
		return
	}
	held := m.held()
	id, err := b.Begin(ctx, m.name, &objects.Object{Key: key})
	if err == nil {
		if _, err = b.PutPart(ctx, m.name, key, id, 1, strings.NewReader(key), -1, nil); err != nil {
			must(t, b.Abort(ctx, m.name, key, id))
		}
	}
	exceeds := m.quota.Objects > 0 && held.Objects >= m.quota.Objects || m.quota.Bytes > 0 && held.Bytes+int64(len(key)) > m.quota.Bytes
	if exceeds != errors.Is(err, objects.ErrQuota) {
		t.Fatalf("an upload into %v under the quota %v: %v", held, m.quota, err)
	}
	if !exceeds {
		must(t, err)
		m.uploads[key] = id
	}
}

func (m *model) hide(t *rapid.T) {
	key := someKey.Draw(t, "key")
	done, err := m.some(t).Versions().Delete(context.Background(), m.name, key, objects.DeleteOptions{MarkMissing: true})
	must(t, err)
	if m.versioning == objects.Unversioned {
		delete(m.keys, key)
	} else {
		m.add(t, done.Marker, "")
	}
}

func (m *model) remove(t *rapid.T) {
	key := someKey.Draw(t, "key")
	if versions := m.keys[key]; len(versions) > 0 {
		m.removeVersion(t, key, rapid.SampledFrom(versions).Draw(t, "version").id)
	}
}

func (m *model) removeVersion(t *rapid.T, key, id string) {
	done, err := m.some(t).Versions().Delete(context.Background(), m.name, key, objects.DeleteOptions{VersionID: id})
	if err != nil || done.Found == nil {
		t.Fatalf("delete %s of %q: %+v, %v", id, key, done, err)
	}
	m.keys[key] = slices.DeleteFunc(slices.Clone(m.keys[key]), func(v version) bool { return v.id == id })
}

func (m *model) setVersioning(t *rapid.T) {
	m.versioning = rapid.SampledFrom([]objects.Versioning{objects.Enabled, objects.Enabled, objects.Suspended}).Draw(t, "versioning")
	_, err := m.some(t).ChangeBucket(context.Background(), m.name, func(b *objects.Bucket) error { b.Versioning = m.versioning; return nil })
	must(t, err)
}

func (m *model) setQuota(t *rapid.T) {
	m.quota = rapid.SampledFrom([]store.Usage{{}, {Objects: 4}, {Bytes: 40}, {Objects: 100, Bytes: 1000}}).Draw(t, "quota")
	must(t, m.some(t).Quotas().Set(context.Background(), m.name, m.quota))
}

// entries returns what a listing must show, in order.
func (m *model) entries(prefix, delimiter string) (versions, prefixes []string) {
	for _, key := range slices.Sorted(maps.Keys(m.keys)) {
		if !strings.HasPrefix(key, prefix) || len(m.keys[key]) == 0 {
			continue
		}
		if common, ok := store.CommonPrefix(key, prefix, delimiter); ok {
			prefixes = append(prefixes, common)
			continue
		}
		for i, v := range m.keys[key] {
			versions = append(versions, fmt.Sprintf("%q %s %d %t", key, v.id, len(v.content), i == 0))
		}
	}
	return versions, slices.Compact(prefixes)
}

// pages lists with the markers of S3.
func (m *model) pages(t *rapid.T, opts objects.VersionOptions, visit func(*objects.VersionPage)) {
	for more := true; more; {
		page, err := m.some(t).Versions().List(context.Background(), m.name, opts)
		must(t, err)
		if n := len(page.Versions) + len(page.Prefixes); n > opts.Limit || page.More && n < opts.Limit {
			t.Fatalf("a page of %d has %d entries", opts.Limit, n)
		}
		if n := len(page.Versions); n > 0 {
			opts.AfterKey, opts.AfterVersion = page.Versions[n-1].Key, page.Versions[n-1].Marker()
		}
		if n := len(page.Prefixes); n > 0 && page.Prefixes[n-1] > opts.AfterKey {
			opts.AfterKey, opts.AfterVersion = page.Prefixes[n-1], ""
		}
		visit(&page)
		more = page.More
	}
}

func (m *model) list(t *rapid.T) {
	opts := objects.VersionOptions{Prefix: rapid.SampledFrom([]string{"", "", "a", "a/"}).Draw(t, "prefix"),
		Delimiter: rapid.SampledFrom([]string{"", "/"}).Draw(t, "delimiter"), Limit: rapid.IntRange(1, 5).Draw(t, "limit")}
	var versions, prefixes []string
	m.pages(t, opts, func(page *objects.VersionPage) {
		for _, v := range page.Versions {
			versions = append(versions, fmt.Sprintf("%q %s %d %t", v.Key, v.Version(), v.Size, v.Latest))
		}
		prefixes = append(prefixes, page.Prefixes...)
	})
	if wantVersions, wantPrefixes := m.entries(opts.Prefix, opts.Delimiter); !slices.Equal(versions, wantVersions) || !slices.Equal(prefixes, wantPrefixes) {
		t.Fatalf("listed %q and %q, want %q and %q", versions, prefixes, wantVersions, wantPrefixes)
	}
}

// read reads the current object and all versions of a key, and the count.
func (m *model) read(t *rapid.T) {
	ctx, b, key := context.Background(), m.some(t), someKey.Draw(t, "key")
	current := version{}
	if len(m.keys[key]) > 0 {
		current.content = m.keys[key][0].content
	}
	for _, v := range append(m.keys[key][:len(m.keys[key]):len(m.keys[key])], current) {
		var got []byte
		_, body, err := b.Versions().Get(ctx, m.name, key, v.id, func(o *objects.Object) (start, length int64, err error) { return 0, o.Size, nil })
		if err == nil {
			got, err = io.ReadAll(body)
			err = errors.Join(err, body.Close())
		}
		if missing := errors.Is(err, objects.ErrNoKey) || errors.Is(err, objects.ErrDeleteMarker); string(got) != v.content || missing != (v.content == "") {
			t.Fatalf("version %q of %q is %q, %v; want %q", v.id, key, got, err, v.content)
		}
	}
	if m.quota != (store.Usage{}) {
		if held, err := b.Quotas().Held(ctx, m.name); err != nil || held != m.held() {
			t.Fatalf("the bucket holds %v, %v; want %v", held, err, m.held())
		}
	}
}

// empty does what tools do: it deletes each page before it asks for the next one. That promotes versions that are still to be listed.
func (m *model) empty(t *rapid.T) {
	m.pages(t, objects.VersionOptions{Limit: rapid.IntRange(1, 3).Draw(t, "limit")}, func(page *objects.VersionPage) {
		for _, v := range page.Versions {
			m.removeVersion(t, v.Key, v.Version())
		}
	})
	must(t, m.some(t).RemoveBucket(context.Background(), m.name))
}

// emptyAndReplace removes the bucket, and lets the other gateway fill a successor. No request that was judged in the first bucket reaches it.
func (m *model) emptyAndReplace(t *rapid.T) {
	ctx, own, other := context.Background(), m.gateways[0], m.gateways[1]
	first, err := own.Bucket(ctx, m.name)
	must(t, err)
	judged := objects.Judged(ctx, first, nil)
	for key := range m.keys { // which raises the watermark
		if _, err := own.Head(judged, m.name, key); !errors.Is(err, objects.ErrNoKey) {
			must(t, err)
		}
	}
	m.gateways[0] = other
	m.empty(t)
	_, err = other.Create(ctx, m.name, objects.Bucket{})
	must(t, err)
	_, err = other.Put(ctx, m.name, &objects.Object{Key: "a"}, strings.NewReader("new"), 3, objects.PutOptions{})
	must(t, err)
	_, readErr := own.Head(judged, m.name, "a")
	_, listErr := own.List(judged, m.name, objects.ListOptions{Limit: 1})
	_, deleteErr := own.Delete(judged, m.name, "a", nil)
	for _, err := range []error{readErr, listErr, deleteErr, own.RemoveBucket(judged, m.name)} {
		if !errors.Is(err, objects.ErrNoBucket) {
			t.Fatalf("a request has reached the successor of its bucket: %v", err)
		}
	}
	_, err = other.Delete(ctx, m.name, "a", nil)
	must(t, errors.Join(err, other.RemoveBucket(ctx, m.name)))
}
