package diskset

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"weed/internal/disk"
)

func isAbsence(err error) bool { return errors.As(err, new(disk.Absence)) }

const (
	errGone    disk.Absence = "its disk is not there"
	errForeign disk.Absence = "it has the files of another server, which are left alone: take it out of the list, or mount an empty disk there"
)

// IsForeign reports whether the path with an ordinal has the disk of another server.
func (s *Set) IsForeign(i int) bool { return errors.Is(s.places[i].err, errForeign) }

// IsBlank reports whether the path with an ordinal has an empty directory that Replace would take.
func (s *Set) IsBlank(i int) bool { return errors.Is(s.places[i].err, disk.ErrBlank) }

// A verdict says which disk is at a path.
type verdict struct {
	disk  string // "" if none is known
	err   error  // why the path must not be used; disk is then the one that was there last
	adopt bool   // the directory does not have the layout yet
}

// latest returns the layout that counts, or nil if no directory has one. Most directories have to agree on the machine.
func latest(found []finding) (*Layout, error) {
	votes := map[string]int{}
	var best *finding
	for i := range found {
		if f := &found[i]; f.file != nil {
			votes[f.file.layout.Machine]++
		}
	}
	for i := range found {
		f := &found[i]
		if f.file == nil {
			continue
		}
		if best == nil || votes[f.file.layout.Machine] > votes[best.file.layout.Machine] ||
			f.file.layout.Machine == best.file.layout.Machine && f.file.layout.Revision > best.file.layout.Revision {
			best = f
		}
	}
	if best == nil {
		return nil, nil
	}
	for i := range found {
		if f := &found[i]; f.file != nil && f.file.layout.Machine != best.file.layout.Machine && votes[f.file.layout.Machine] == votes[best.file.layout.Machine] {
			return nil, fmt.Errorf("%s and %s are disks of different machines, and stores are never merged: take the wrong ones out of the list", best.Path, f.Path)
		}
	}
	return new(best.file.layout), nil
}

// match finds the disk of each directory, and updates the layout. accept decides whether an empty directory becomes a new disk.
// doubt then says why the directory may be a bare mount point, or is "". A directory on the device of another disk is never accepted.
func (l *Layout) match(found []finding, accept func(i int, doubt disk.Absence) bool) []verdict {
	verdicts := make([]verdict, len(found))
	isPlaced := func(d Disk) bool {
		return slices.ContainsFunc(verdicts, func(v verdict) bool { return v.disk == d.ID })
	}
	absent := func(is func(*Disk) bool) *Disk {
		for i := range l.Disks {
			if d := &l.Disks[i]; is(d) && !isPlaced(*d) {
				return d
			}
		}
		return nil
	}
	l.matchByID(found, verdicts)
	for i := range found {
		f, v := &found[i], &verdicts[i]
		if v.disk != "" {
			continue
		}
		before := absent(func(d *Disk) bool { return d.Path == f.Path })
		own := absent(func(d *Disk) bool { return d.Server != "" && d.Server == f.Server })
		doubt := l.doubtOf(found, i, slices.DeleteFunc(slices.Clone(l.Disks), isPlaced))
		shared := sharing(found, i, func(k int) bool { return verdicts[k].disk != "" && verdicts[k].err == nil })
		switch {
		case v.err != nil:
		case l.Pending && before != nil && doubt == "": // the first start was interrupted
			*v = verdict{disk: before.ID, adopt: true}
		case own != nil: // the layout is damaged or deleted, and the files of the volume server tell the disk
			*v = verdict{disk: own.ID, adopt: true}
		case !f.isEmpty():
			v.err = errForeign
		case !accept(i, doubt) && (doubt != "" || shared == nil):
			v.err = cmp.Or(doubt, disk.ErrBlank)
		case shared != nil:
			v.err = disk.Absence(shared.Error())
		default:
			*v = l.replace(before)
		}
		if v.err != nil && before != nil {
			v.disk = before.ID
		}
	}
	for i, v := range verdicts {
		if f, d := &found[i], l.disk(v.disk); v.err == nil {
			d.note(f)
		}
	}
	return verdicts
}

// matchByID comes first, because disks may have changed places.
func (l *Layout) matchByID(found []finding, verdicts []verdict) {
	for i := range found {
		f, v := &found[i], &verdicts[i]
		switch {
		case f.Err != nil:
			v.err = f.Err
		case f.file == nil:
		case f.file.layout.Machine != l.Machine:
			v.err = errForeign
		default:
			first := slices.IndexFunc(verdicts, func(v verdict) bool { return v.disk == f.file.Disk })
			if first >= 0 && found[first].file.layout.Revision >= f.file.layout.Revision {
				v.err = disk.Absence("it is an older copy of " + found[first].Path)
				continue
			} else if first >= 0 {
				verdicts[first] = verdict{err: disk.Absence("it is an older copy of " + f.Path)}
			}
			if v.disk = f.file.Disk; l.disk(v.disk) == nil { // it was given up, or was added while the other disks were away
				l.Disks = append(l.Disks, Disk{ID: v.disk})
			}
		}
	}
}

// replace adds a new disk in the place of old, which may be nil.
func (l *Layout) replace(old *Disk) verdict {
	if old != nil {
		l.forget(old.ID)
	}
	id := rand.Text()
	l.Disks = append(l.Disks, Disk{ID: id})
	return verdict{disk: id, adopt: true}
}

func (l *Layout) forget(id string) {
	l.Disks = slices.DeleteFunc(l.Disks, func(d Disk) bool { return d.ID == id })
}

// ErrSameDevice says that two directories would fail together.
var ErrSameDevice = errors.New("would be lost together")
