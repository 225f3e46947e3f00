//go:build integration

package redis

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/test/redistest"
)

// TestShared lets two handles change one tree. When all is removed from it, the keys are gone that were made for it.
func TestShared(t *testing.T) {
	s := redistest.Start(t)
	storetest.RunShared(t, 1000, func(t *testing.T) (a, b store.Store) {
		prefix := t.Name() + ":"
		first := open(t, s, prefix)
		t.Cleanup(func() { noKeys(t, open(t, s, prefix)) })
		return first, open(t, s, prefix)
	})
}

// noKeys checks that a tree from which all was removed has left nothing.
func noKeys(t *testing.T, s *Store) {
	t.Helper()
	keys, err := redis.Strings(s.do(context.Background(), "KEYS", s.prefix+"*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range keys {
		if !slices.Contains([]string{"format", "seq", "dropseq", "moves"}, strings.TrimPrefix(key, s.prefix)) {
			t.Errorf("key %q is left", key)
		}
	}
}

// TestLayout refuses a tree of another layout, and keeps trees of one server apart.
func TestLayout(t *testing.T) {
	ctx := t.Context()
	s := redistest.Start(t)
	one, two := open(t, s, "one:"), open(t, s, "two:")
	if _, err := one.Put(ctx, "/f", 0, store.Record{}, store.Effects{}); err != nil {
		t.Fatal(err)
	}
	if _, err := two.Find(ctx, "/f"); err == nil {
		t.Error("a file of another tree is found")
	}
	if got := formatOf(t, one); got != "1" {
		t.Errorf("a new tree has layout %s", got)
	}
	b, _ := two.Buckets()
	file, err1 := two.Put(ctx, "/f", 0, store.Record{}, store.Effects{})
	_, err2 := b.PutBucket(ctx, "b", 0, nil)
	_, err3 := b.Change(ctx, "b", store.Change{Takes: []store.TreeFile{{Path: "/f", Was: file}}})
	if err := errors.Join(err1, err2, err3); err != nil || formatOf(t, two) != "2" {
		t.Errorf("a tree whose files became objects has layout %s, %v", formatOf(t, two), err)
	}
	if _, err := one.do(ctx, "SET", "one:format", "4"); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(ctx, Config{Addr: s.Addr(), Prefix: "one:"}, storetest.Options()); err == nil || !strings.Contains(err.Error(), `has layout "4"`) {
		t.Errorf("a tree of layout 4: %v", err)
	}
	open(t, s, "two:")
}

// TestWarnings tells of a server that does not keep what it acknowledges.
func TestWarnings(t *testing.T) {
	for _, c := range []struct {
		flags []string
		want  []string // what the warnings hold
	}{
		{nil, nil},
		{[]string{"--appendfsync", "everysec"}, []string{"Set appendfsync to always"}},
		{[]string{"--appendonly", "no", "--appendfsync", "everysec"}, []string{"Set appendonly to yes"}},
		{[]string{"--no-appendfsync-on-rewrite", "yes"}, []string{"Set no-appendfsync-on-rewrite to no"}},
		{[]string{"--maxmemory-policy", "allkeys-lru"}, []string{"Set maxmemory-policy to noeviction"}},
		{[]string{"--rename-command", "CONFIG", ""}, []string{"Redis does not report"}},
	} {
		got := open(t, redistest.Start(t, c.flags...), "").Warnings(t.Context())
		if len(got) != len(c.want) || len(got) > 0 && !strings.Contains(got[0], c.want[0]) {
			t.Errorf("%q: %q, want %q", c.flags, got, c.want)
		}
	}
}

// TestSharedBuckets lets two handles change the same objects and uploads. When all is removed, their keys are gone.
func TestSharedBuckets(t *testing.T) {
	s := redistest.Start(t)
	storetest.RunSharedBuckets(t, 1000, func(t *testing.T) (a, b store.Store) {
		first := open(t, s, "")
		t.Cleanup(func() { noKeys(t, open(t, s, "")) })
		return first, open(t, s, "")
	})
}

func BenchmarkRows(b *testing.B) {
	s := redistest.Start(b, "--appendfsync", "no")
	var st *Store
	for st == nil {
		st, _ = Open(b.Context(), Config{Addr: s.Addr()}, storetest.Options())
	}
	defer st.Close()
	storetest.BenchmarkRows(b, st)
}

func formatOf(t *testing.T, s *Store) string {
	t.Helper()
	text, err := redis.String(s.do(t.Context(), "GET", s.prefix+"format"))
	if err != nil {
		t.Fatal(err)
	}
	return text
}
