package disks

import (
	"cmp"
	"errors"
	"log/slog"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/replica"
	"weed/storage"
	"weed/volume/internal/core"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// closedCopy creates volume 7 with one blob.
func closedCopy(t *testing.T, mem vfs.FS, dir, collection string) *storage.Volume {
	store, err := storage.OpenStore(mem, []storage.Directory{{Path: dir, MaxVolumes: 1}}, storage.Config{})
	must(t, err)
	set := replica.NewSet(store, replica.Config{})
	v, err := set.Create(7, collection, blob.Placement{}, blob.TTL{})
	must(t, err)
	must(t, errors.Join(v.Put(&storage.Needle{Key: 1, Data: []byte("x")}), set.Close()))
	return v.Volume
}

func TestLeftoverOfAMoveStaysUnlessTheNewCopyIsSound(t *testing.T) {
	for name, c := range map[string]struct {
		servedIn, collection, meta string
		cause                      storage.ReadOnlyCause
		notMoved, removed          bool
	}{
		"sound":               {removed: true},
		"no move has left it": {notMoved: true},
		"it is served again":  {servedIn: "/old"},
		"another collection":  {collection: "photos"},
		"marks":               {meta: `{"version":1,"marked":48}`},
		"a lost end":          {meta: `{"version":1,"clean":{"datBytes":800,"idxBytes":16}}`},
		"a broken disk":       {cause: storage.CauseDisk},
	} {
		mem := vfs.NewMem()
		old := closedCopy(t, mem, "/old", "")
		if closedCopy(t, mem, "/new", c.collection); c.meta != "" {
			must(t, vfs.Replace(mem, "/new/7.meta", 0o600, []byte(c.meta)))
		}
		store, err := storage.OpenStore(mem, []storage.Directory{{Path: cmp.Or(c.servedIn, "/new")}}, storage.Config{})
		must(t, err)
		served, _ := store.Volume(7)
		must(t, served.SetReadOnly(c.cause, true))
		node := &core.Node{Store: replica.NewSet(store, replica.Config{}), Log: slog.New(slog.DiscardHandler)}
		s := &bay{m: &Manager{node: node, view: func(vfs.FS) vfs.FS { return mem }}, path: "/old", entry: &roster.Entry{}, passed: []*storage.Volume{old}}
		if !c.notMoved {
			s.entry.Left = []roster.Leftover{leftoverOf(old)}
		}
		s.dropSuperseded()
		if _, err := mem.Stat("/old/7.dat"); (err != nil) != c.removed {
			t.Errorf("%s: the old log: %v", name, err)
		}
		must(t, node.Store.Close())
	}
}
