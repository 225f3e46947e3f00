package detach

import (
	"encoding/json"
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/internal/test/seeded"
	"weed/storage"
)

// volumeDir returns a directory of a volume server that belongs to a store.
func volumeDir(t *testing.T, store clusterid.Line) string {
	t.Helper()
	dir := t.TempDir()
	pin := roster.Pinned{Version: roster.ClusterVersion, Cluster: store.Cluster().String(), Store: store}
	if err := errors.Join(writeJSON(dir, roster.ClusterName, &clusterFile{Pinned: pin}), os.WriteFile(filepath.Join(dir, "1.dat"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// run detaches directories. before is called just before the first change.
func run(t *testing.T, wanted clusterid.Line, before func(), dirs ...string) (*Record, error) {
	t.Helper()
	var c Copy
	defer func() { _ = c.Close() }()
	for _, dir := range dirs {
		if err := c.Add(dir); err != nil {
			return nil, err
		}
	}
	r, err := c.Plan(wanted)
	if err != nil {
		return nil, err
	}
	before()
	return r, c.Detach(t.Context(), r, nil, slog.New(slog.DiscardHandler))
}

func TestAnInterruptedRunContinuesWithItsID(t *testing.T) {
	const original = 7
	first, second := volumeDir(t, original), volumeDir(t, original)
	blocked := filepath.Join(second, roster.ClusterName)
	planned, err := run(t, 0, func() { // a file can't replace this directory
		if err := errors.Join(os.Rename(blocked, blocked+".kept"), os.MkdirAll(filepath.Join(blocked, "x"), 0o700)); err != nil {
			t.Fatal(err)
		}
	}, first, second)
	if r, _ := ReadRecord(first); err == nil || r == nil || !r.Unfinished {
		t.Fatalf("the record is %+v after the error %v", r, err)
	}
	if err := errors.Join(os.RemoveAll(blocked), os.Rename(blocked+".kept", blocked)); err != nil {
		t.Fatal(err)
	}
	if _, err := run(t, 0, func() {}, first, second); err != nil {
		t.Fatal(err)
	}
	want := &Record{Version: recordVersion, Store: planned.Store, Originals: []clusterid.Line{original}}
	for _, dir := range []string{first, second} {
		if r, err := ReadRecord(dir); !reflect.DeepEqual(r, want) || roster.Look(vfs.OS, dir).Store != want.Store {
			t.Errorf("the record is %+v (%v), want %+v", r, err, want)
		}
	}
}

func TestTheCopyOfACopyKnowsAllOriginals(t *testing.T) {
	dir := volumeDir(t, 7)
	for _, id := range []clusterid.Line{8, 9, 9} {
		if _, err := run(t, id, func() {}, dir); err != nil {
			t.Fatal(err)
		}
	}
	if r, _ := ReadRecord(dir); r.Store != 9 || !r.IsOriginal(7) || !r.IsOriginal(8) || r.IsOriginal(9) {
		t.Errorf("%+v", r)
	}
}

func TestRefusals(t *testing.T) {
	dir, locked := volumeDir(t, 7), volumeDir(t, 7)
	lock, err := storage.LockDirectory(vfs.OS, locked)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	for name, c := range map[string]struct {
		wanted clusterid.Line
		other  string
		want   error // nil for any error
	}{
		"the id of the original": {wanted: 7, other: dir},
		"two stores":             {other: volumeDir(t, 8)},
		"a running server":       {other: locked, want: ErrInUse},
		"an empty directory":     {other: t.TempDir(), want: ErrNoData},
		"a missing directory":    {other: filepath.Join(dir, "missing"), want: os.ErrNotExist},
	} {
		_, err := run(t, c.wanted, func() { t.Fatalf("%s: not refused", name) }, dir, c.other)
		if c.want != nil && !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func checkRecord(t *testing.T, text []byte) *Record {
	t.Helper()
	r, err := parseRecord(text)
	if err != nil {
		return nil
	}
	encoded, _ := json.Marshal(r)
	if again, err := parseRecord(encoded); r.Store == 0 || r.IsOriginal(r.Store) || !reflect.DeepEqual(again, r) {
		t.Errorf("%q is read as %+v, and then as %+v (%v)", text, r, again, err)
	}
	return r
}

func TestRecordsSurviveTheirEncoding(t *testing.T) {
	random := rand.New(rand.NewPCG(seeded.Seed(), 0))
	for range 200 {
		r := &Record{Version: recordVersion, Store: clusterid.Line(random.Uint64() | 1), Unfinished: random.IntN(2) == 0}
		for range random.IntN(4) {
			r.Originals = append(r.Originals, clusterid.Line(random.Uint64()|1))
		}
		text, _ := json.Marshal(r)
		if got := checkRecord(t, text); !reflect.DeepEqual(got, r) {
			t.Fatalf("%s is read as %+v", text, got)
		}
		if got := checkRecord(t, text[:random.IntN(len(text))]); got != nil {
			t.Fatalf("a part of %s is read as %+v", text, got)
		}
	}
}

func FuzzRecord(f *testing.F) {
	f.Add([]byte(`{"version":1,"store":"0000000000000009","originals":["0000000000000007"],"unfinished":true}`))
	f.Add([]byte(`{"version":1,"store":"0000000000000009","originals":["0000000000000009"]}`))
	f.Add([]byte(`{"version":2}`))
	f.Fuzz(func(t *testing.T, text []byte) { checkRecord(t, text) })
}
