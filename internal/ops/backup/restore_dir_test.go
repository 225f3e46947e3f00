package backup

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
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
