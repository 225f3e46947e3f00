//go:build integration

package redis

import (
	_ "embed" // the script
	"errors"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"weed/filer/objects"
	"weed/filer/objects/objectstest"
	"weed/filer/store"
	"weed/internal/test/redistest"
)

func openExtended(t *testing.T) *Store {
	t.Helper()
	server := redistest.Start(t)
	open(t, server, "") // waits until the server answers
	s, err := Open(t.Context(), Config{Addr: server.Addr(), Prefix: "x:"}, objectstest.Options())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func TestVersions(t *testing.T) {
	s := openExtended(t)
	if _, err := s.do(t.Context(), "CONFIG", "SET", "appendfsync", "no"); err != nil { // nothing is killed here
		t.Fatal(err)
	}
	objectstest.Versions(t, s)
	if left, err := redis.Strings(s.do(t.Context(), "KEYS", "x:s3:[uz]:*")); err != nil || len(left) > 0 {
		t.Errorf("removed buckets have left %q, %v", left, err)
	}
}

//go:embed testdata/buckets-0.2.0.lua
var releasedScript string

// A gateway of 0.2.0 checks the layout only at its start, and would overwrite versions.
func TestRunningReleaseFailsOnExtendedBucket(t *testing.T) {
	ctx, s, released := t.Context(), openExtended(t), redis.NewScript(0, releasedScript)
	b, err := objectstest.Open(objectstest.NewDisk(), s)
	if err == nil {
		_, err = b.Create(ctx, "b", objects.Bucket{})
	}
	if err != nil {
		t.Fatal(err)
	}
	name := store.Name{Key: "k"}.Text()
	write := []any{"b", 1, 1, name, "0", "write", "head", "0", "", 0, 0, 0, 0}
	if _, err := s.runScript(ctx, released, "change", "b", write...); err != nil {
		t.Fatalf("in a plain bucket: %v", err)
	}
	if _, err := b.ChangeBucket(ctx, "b", func(b *objects.Bucket) error { b.Versioning = objects.Enabled; return nil }); err != nil {
		t.Fatal(err)
	}
	write[3] = store.Name{Key: "new"}.Text()
	for op, args := range map[string][]any{"change": write, "row": {"b", 1, name}, "rows": {"b", 1, "[", "", "", 10, "0", 1000},
		"putbucket": {"b", "0", "value"}, "removebucket": {"b", "99999999999999999999"}} {
		if _, err := s.runScript(ctx, released, op, "b", args...); err == nil || errors.Is(err, store.ErrNotFound) || errors.Is(err, store.ErrNoBucket) {
			t.Errorf("%s: %v", op, err)
		}
	}
	answer, err := s.runScript(ctx, released, "bucket", "b", "b")
	if err == nil {
		_, err = parseBucket("b", answer[0].(string))
	}
	if err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("the record: %v", err)
	}
	if got := formatOf(t, s); got != layoutExtended {
		t.Errorf("the layout is %s", got)
	}
}
