package roster

import (
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/disk"
	"weed/internal/disk/vfs"
)

// known returns the findings of a server that has its state on the disk a, and volumes on a and b.
func known() (a, b Finding) {
	r := Roster{Revision: 3, Disks: []*Entry{{ID: "A", Path: "/mnt/a", Mount: "/mnt/a", State: true}, {ID: "B", Path: "/mnt/b/weed", Mount: "/mnt/b"}}}
	find := func(e *Entry) Finding {
		return Finding{Path: e.Path, Mount: e.Mount, Server: "S", Used: true, State: e.State, File: &File{version, e.ID, "S", r}}
	}
	return find(r.Disks[0]), find(r.Disks[1])
}

func with(f Finding, change func(*Finding)) Finding {
	change(&f)
	return f
}

func empty(f Finding, mount string) Finding { return Finding{Path: f.Path, Mount: mount} }

func TestMatch(t *testing.T) {
	a, b := known()
	for name, c := range map[string]struct {
		found []Finding
		want  string // for each directory, then the length of the roster
	}{
		"as before":           {[]Finding{a, b}, "A B 2"},
		"mounts swapped":      {[]Finding{with(b, func(f *Finding) { f.Path = a.Path }), with(a, func(f *Finding) { f.Path = b.Path })}, "B A 2"},
		"not mounted":         {[]Finding{a, empty(b, "/")}, "A missing 2"},
		"new disk":            {[]Finding{a, empty(b, b.Mount)}, "A new 2"},
		"removed":             {[]Finding{a}, "A 2"},
		"added":               {[]Finding{{Path: "/c", Mount: "/"}, a, b}, "new A B 3"},
		"dead":                {[]Finding{a, {Path: b.Path, Err: syscall.EIO}}, "A failed 2"},
		"copy beside":         {[]Finding{a, b, with(b, func(f *Finding) { f.Path = "/c" })}, "A B new 3"},
		"restored, unmounted": {[]Finding{a, {Path: b.Path, Mount: "/", Used: true}}, "A B 2"},
		"wholly empty":        {[]Finding{empty(a, "/"), empty(b, "/")}, "new new 2"},
	} {
		r, places := Match(c.found)
		got := ""
		for _, p := range places {
			switch {
			case p.Err != nil:
				got += string(disk.StateOf(p.Err)) + " "
			case len(p.Entry.ID) > 1:
				got += "new "
			default:
				got += p.Entry.ID + " "
			}
		}
		if got += fmt.Sprint(len(r.Disks)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestStateDir(t *testing.T) {
	a, b := known()
	released := func(f Finding) Finding { return with(f, func(f *Finding) { f.File = nil }) }
	stateless, stateful := with(a, func(f *Finding) { f.State = false }), with(b, func(f *Finding) { f.State = true })
	_, stale := known()
	stale.State, stale.File.Disks[1].OldState = true, true
	for name, c := range map[string]struct {
		found   []Finding
		want    int
		missing bool
	}{
		"first start":             {[]Finding{empty(a, "/"), empty(b, "/")}, 0, false},
		"other order":             {[]Finding{{Path: "/new"}, b, a}, 2, false},
		"other order after 0.3.0": {[]Finding{{Path: "/new"}, released(b), released(a)}, 2, false},
		"not mounted":             {[]Finding{empty(a, "/"), b}, 1, true},
		"not mounted after 0.3.0": {[]Finding{empty(a, "/"), released(b)}, 0, true},
		"new disk":                {[]Finding{empty(a, a.Mount), b}, 0, true},
		"dead":                    {[]Finding{{Path: a.Path, Err: syscall.EIO}, b}, 1, true},
		"not given":               {[]Finding{b}, 0, true},
		"moved away":              {[]Finding{b, stateless}, 1, false},
		"moved to another disk":   {[]Finding{stateless, stateful}, 1, false},
		"moved, old disk removed": {[]Finding{stateful}, 0, false},
		"moved away, beside old":  {[]Finding{stale, stateless}, 1, true},
		"only an old state":       {[]Finding{empty(a, "/"), stale}, -1, true},
	} {
		var missing *MissingStateError
		if got, err := StateDir(c.found); got != c.want || errors.As(err, &missing) != c.missing {
			t.Errorf("%s: %d, %v", name, got, err)
		}
	}
}

func TestOneLookIsStuckInAHungDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys, thaw := vfs.NewMem(), make(chan struct{})
		var stuck atomic.Int32
		fsys.SetFault(func(vfs.Op) error {
			stuck.Add(1)
			<-thaw
			return nil
		})
		var s Surveyor
		for range 5 {
			if err := s.Survey(fsys, []string{"/a"}, time.Second)[0].Err; !errors.Is(err, disk.ErrHung) || stuck.Load() != 1 {
				t.Errorf("%v, with %d calls", err, stuck.Load())
			}
		}
		close(thaw)
		synctest.Wait()
		if err := s.Survey(fsys, []string{"/a"}, time.Second)[0].Err; err != nil {
			t.Error(err)
		}
	})
}
