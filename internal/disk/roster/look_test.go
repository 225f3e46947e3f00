package roster

import (
	"errors"
	"testing"

	"weed/internal/disk/vfs"
)

func TestLookAtBadSectors(t *testing.T) {
	for _, c := range []struct {
		bad    []string
		server string
		failed bool
	}{
		{[]string{FileName}, "server", false},
		{[]string{identityName}, "", false},
		{[]string{FileName, identityName}, "", true},
	} {
		fsys := vfs.NewMem()
		err := errors.Join(vfs.Replace(fsys, "/"+identityName, 0o600, []byte(`{"id":"server"}`)),
			vfs.Replace(fsys, "/"+FileName, 0o600, new(Roster).Encode(&Entry{ID: "disk"}, "server")))
		for _, name := range c.bad {
			err = errors.Join(err, fsys.Spoil("/"+name, 0, vfs.BadSector{}))
		}
		if err != nil {
			t.Fatal(err)
		}
		if f := Look(fsys, "/"); (f.Err != nil) != c.failed || f.Server != c.server || f.File != nil || !f.Used {
			t.Errorf("%v: %+v", c.bad, f)
		}
		EmptyUnreadable(fsys, "/")
		before := fsys.SectorFailures()
		if f := Look(fsys, "/"); (fsys.SectorFailures() > before) != c.failed || f.Server != c.server || !f.Used {
			t.Errorf("%v after EmptyUnreadable: %+v, with %d failed reads", c.bad, f, fsys.SectorFailures()-before)
		}
	}
}
