package roster

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"

	"weed/internal/disk"
)

// Entry is what a server remembers of one directory.
type Entry struct {
	ID    string `json:"id"`
	Path  string `json:"path"`            // where it was seen last
	Mount string `json:"mount,omitempty"` // the mount point that it was stored below
	// Drives is remembered because Linux no longer shows a drive that has died.
	Drives string `json:"drives,omitempty"`
	// Unused says that the directory was named in -dir, but could never be opened.
	Unused bool `json:"unused,omitempty"`
	// State says that `weed server` keeps its state here. OldState says that the directory has such files, which are not in use.
	State     bool `json:"state,omitempty"`
	OldState  bool `json:"oldState,omitempty"`
	Secret    bool `json:"secret,omitempty"` // the state includes the secret of the cluster
	Draining  bool `json:"draining,omitempty"`
	Forgotten bool `json:"forgotten,omitempty"`
	// Left lists the volumes that were moved away while the directory could not be written. It is replaced, and never changed in place.
	Left []Leftover `json:"left,omitempty"`
}

// Leftover is the old copy of a volume that was moved.
type Leftover struct {
	Volume    uint32 `json:"volume"`
	LogLength int64  `json:"logLength"`
}

// Roster lists the directories of a server. The highest revision is the current list.
type Roster struct {
	Revision uint64   `json:"revision"`
	Disks    []*Entry `json:"disks"`
}

// Encode returns the file of a directory.
func (r *Roster) Encode(e *Entry, server string) []byte {
	text, _ := json.Marshal(File{version, e.ID, server, *r}) // it has only strings, numbers and booleans
	return append(text, '\n')
}

// latest returns the current list of the server that the directories belong to. As for .weed.id, the first directory with an identity decides.
func latest(found []Finding) (r Roster) {
	server := ""
	for _, f := range found {
		if server == "" {
			server = f.Server
		}
		if f.File != nil && f.Server == server && f.File.Revision > r.Revision {
			r = f.File.Roster
		}
	}
	disks := r.Disks
	r.Disks = nil
	for _, e := range disks {
		if e != nil {
			r.Disks = append(r.Disks, new(*e))
		}
	}
	return r
}

// Place is a directory of -dir.
type Place struct {
	Entry *Entry
	// Err says why the directory must not be opened. It matches disk.ErrMissing if a disk is not mounted.
	Err error
	// Replaced is the entry of another disk that was at this path, if the directory is new.
	Replaced *Entry
	// Known says that the server has had this disk before. It may be away now.
	Known bool
}

// Match finds the entry of each directory, and returns the roster as it is from now on. The roster also has the entries of directories
// that are no longer given.
func Match(found []Finding) (Roster, []Place) {
	r := latest(found)
	places := make([]Place, len(found))
	free := func(is func(*Entry) bool) *Entry {
		for _, e := range r.Disks {
			if is(e) && !slices.ContainsFunc(places, func(p Place) bool { return p.Entry == e }) {
				return e
			}
		}
		return nil
	}
	for i, f := range found { // ids first, because disks may have changed places
		if f.Err == nil && f.File != nil {
			places[i].Entry = free(func(e *Entry) bool { return e.ID == f.File.ID })
			places[i].Known = places[i].Entry != nil
		}
	}
	for i, f := range found {
		p := &places[i]
		if p.Entry != nil {
			continue
		}
		before := free(func(e *Entry) bool { return e.Path == f.Path })
		switch {
		case before != nil && f.Err != nil:
			p.Entry, p.Err, p.Known = before, f.Err, !before.Unused
			continue
		case before != nil && !f.Used && before.Unmounted(f):
			p.Entry, p.Err, p.Known = before, before.Absence(f), true
			continue
		case before != nil && f.File == nil && f.Used: // an earlier release or a restore has filled it
			p.Entry = before
			continue
		}
		p.Entry, p.Err = &Entry{ID: rand.Text(), Path: f.Path, Mount: f.Mount, Unused: f.Err != nil}, f.Err
		if f.File != nil && !slices.ContainsFunc(r.Disks, func(e *Entry) bool { return e.ID == f.File.ID }) { // else it is a copy of another directory
			p.Entry.ID = f.File.ID
		}
		if before != nil && !f.Used { // a new disk has taken its place
			p.Replaced = before
			r.Disks = slices.DeleteFunc(r.Disks, func(e *Entry) bool { return e == before })
		}
		r.Disks = append(r.Disks, p.Entry)
	}
	for i, p := range places {
		if p.Err == nil {
			p.Entry.Path, p.Entry.Mount, p.Entry.Unused = found[i].Path, found[i].Mount, false
			p.Entry.Drives = cmp.Or(found[i].Drives, p.Entry.Drives)
		}
	}
	r.Disks = slices.DeleteFunc(r.Disks, func(e *Entry) bool { // nobody misses these
		return (e.Forgotten || e.Unused) && !slices.ContainsFunc(places, func(p Place) bool { return p.Entry == e })
	})
	return r, places
}

// Unmounted reports whether the directory was on a mount that is gone: its path now leads to the file system above that mount.
func (e *Entry) Unmounted(f Finding) bool {
	return e.Mount != "" && f.Mount != "" && e.Mount != f.Mount && Within(e.Mount, f.Mount)
}

// Absence returns why a running server must not take what it finds for the directory of the entry. It returns nil if it is that directory.
func (e *Entry) Absence(f Finding) error {
	switch {
	case f.Err != nil:
		return f.Err
	case e.Unused && !e.Unmounted(f), f.File != nil && f.File.ID == e.ID, f.File == nil && f.Used:
		return nil
	case f.Used:
		return disk.Absence("another disk is at its path")
	case e.Unmounted(f):
		return disk.Absence("nothing is mounted at " + e.Mount)
	}
	return disk.ErrBlank
}

// MissingStateError says that the directory with the state of `weed server` can't be used.
type MissingStateError struct {
	Path   string
	Reason error
	// New says that an empty directory has taken its place, and may be used for a new state.
	New bool
	// Given says that Path is in -dir.
	Given bool
	// Secret says that the secret of the cluster was stored there.
	Secret bool
}

func (e *MissingStateError) Error() string {
	return fmt.Sprintf("the directory %s holds this server's state (the master's records, the metadata and the secret), but %s", e.Path, e.Reason)
}

// StateDir returns the ordinal of the directory in which `weed server` keeps its state. With an error, which is a
// *MissingStateError, it returns the directory that would begin a new state, or -1 if there is none.
func StateDir(found []Finding) (int, error) {
	r, places := Match(found)
	first := func(is func(*Entry, Finding) bool) int {
		for i, p := range places {
			if p.Err == nil && !p.Entry.Forgotten && is(p.Entry, found[i]) {
				return i
			}
		}
		return -1
	}
	remembered := first(func(e *Entry, _ Finding) bool { return e.State })
	if remembered >= 0 && found[remembered].State {
		return remembered, nil
	}
	// The operator has moved the files, or an earlier release has written them. Files that were there beside the real state are never believed.
	if i := first(func(e *Entry, f Finding) bool { return f.State && !e.OldState }); i >= 0 {
		return i, nil
	}
	if old := first(func(_ *Entry, f Finding) bool { return f.State }); remembered >= 0 && old >= 0 { // the operator may want that state back
		return remembered, &MissingStateError{Path: found[remembered].Path, New: true, Given: true,
			Reason: disk.Absence("those files are gone. " + found[old].Path + " has an earlier state: to use it, move its files to " + found[remembered].Path)}
	}
	if remembered >= 0 { // the operator has moved the files away, to begin again
		return remembered, nil
	}
	instead := first(func(e *Entry, f Finding) bool { return !e.Draining && !f.State })
	for i, p := range places {
		switch {
		case p.Replaced != nil && p.Replaced.State:
			return i, &MissingStateError{Path: found[i].Path, Reason: disk.Absence("it is empty"), New: true, Given: true, Secret: p.Replaced.Secret}
		case p.Entry.State && p.Err != nil:
			return instead, &MissingStateError{Path: found[i].Path, Reason: p.Err, Given: true, Secret: p.Entry.Secret}
		}
	}
	if i := slices.IndexFunc(r.Disks, func(e *Entry) bool { return e.State }); i >= 0 {
		return instead, &MissingStateError{Path: r.Disks[i].Path, Reason: disk.Absence("it is not in -dir"), Secret: r.Disks[i].Secret}
	}
	// Earlier releases keep no list, and have the state in the first directory.
	othersServed := slices.ContainsFunc(found[1:], func(f Finding) bool { return f.Server != "" })
	switch {
	case places[0].Err != nil && !places[0].Entry.Forgotten && othersServed:
		return instead, &MissingStateError{Path: found[0].Path, Reason: places[0].Err, Given: true, Secret: true} // it may have been
	case r.Revision == 0 && !found[0].Used && othersServed:
		return 0, &MissingStateError{Path: found[0].Path, Reason: disk.Absence("it is empty"), New: true, Given: true}
	}
	return max(instead, 0), nil
}
