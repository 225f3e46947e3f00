package backup

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/blob"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
	"weed/internal/wire"
)

// A restore empties the directories of the masters and of each store before it fills them.
func TestRestoreIntoADirectoryReplacesNothing(t *testing.T) {
	for want, c := range map[string]struct{ into, unfinished, storeID string }{
		"is not empty":            {into: "used", storeID: "b"},
		"has a part of the point": {into: "used", storeID: "b", unfinished: "another"},
		"a store has the id":      {into: "new", storeID: "/../../used/filer"},
	} {
		root := t.TempDir()
		precious := filepath.Join(root, "used", "filer", "precious")
		check(t, errors.Join(os.MkdirAll(filepath.Dir(precious), 0o700), os.WriteFile(precious, []byte("names"), 0o600)))
		if c.unfinished != "" {
			check(t, writeDurably(filepath.Join(root, c.into), unfinishedFile, c.unfinished))
		}
		source := Source{Repo: &repo.Repo{Target: target.Dir(t.TempDir())}, Point: &repo.Point{Stores: []repo.Names{{ID: "a"}, {ID: c.storeID}}}}
		err := source.RestoreDir(t.Context(), filepath.Join(root, c.into), nil)
		if left, _ := os.ReadFile(precious); string(left) != "names" || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the file has %q, after %v; want the error %q", left, err, want)
		}
	}
}

func TestARestoreLeavesKeysAndVolumeIDs(t *testing.T) {
	for _, records := range []wire.Records{{LastKey: math.MaxInt64 - 1}, {LastKey: math.MaxInt64 - 1<<33}, {LastVolumeID: math.MaxUint32 - 1}} {
		s, dir := &Source{Point: &repo.Point{Masters: records}}, t.TempDir()
		err := s.RestoreDir(t.Context(), dir, nil)
		if files, _ := os.ReadDir(dir); err == nil || !strings.Contains(err.Error(), "too few") || len(files) > 0 {
			t.Errorf("%+v has left %d files: %v", records, len(files), err)
		}
	}
	highest := &Source{Point: &repo.Point{Masters: wire.Records{LastKey: uint64(blob.MaxKey), LastVolumeID: 4_000_000_000}}}
	check(t, highest.RestoreDir(t.Context(), t.TempDir(), nil))
}
