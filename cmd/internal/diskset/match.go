package diskset

import (
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"weed/internal/disk"
	"weed/internal/disk/roster"
)

// absence is a disk.ErrMissing with its reason.
type absence string

func (a absence) Error() string        { return string(a) }
func (a absence) Is(target error) bool { return target == disk.ErrMissing }

func isAbsence(err error) bool { return errors.As(err, new(absence)) }

const (
	errGone    absence = "its disk is not there"
	errEmpty   absence = "an empty directory is at its path"
	errForeign absence = "it has the files of another server, which are left alone: take it out of the list, or mount an empty disk there"
)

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
// unmounted is then the missing disk whose bare mount point the directory may be, or nil.
func (l *Layout) match(found []finding, accept func(i int, unmounted *Disk) bool) []verdict {
	verdicts := make([]verdict, len(found))
	absent := func(is func(*Disk) bool) *Disk {
		for i := range l.Disks {
			if d := &l.Disks[i]; is(d) && !slices.ContainsFunc(verdicts, func(v verdict) bool { return v.disk == d.ID }) {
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
		unmounted := absent(func(d *Disk) bool { return d.unmounted(f) })
		if mount := bareMountPoint(found, i); unmounted == nil && mount != "" {
			unmounted = &Disk{Mount: mount}
		}
		switch {
		case v.err != nil:
		case l.Pending && before != nil && !before.unmounted(f): // the first start was interrupted
			*v = verdict{disk: before.ID, adopt: true}
		case own != nil: // the layout is damaged or deleted, and the files of the volume server tell the disk
			*v = verdict{disk: own.ID, adopt: true}
		case !f.isEmpty():
			v.err = errForeign
		case accept(i, unmounted):
			*v = l.replace(before)
		case unmounted != nil:
			v.err = absence("nothing is mounted at " + unmounted.Mount)
		default:
			v.err = errEmpty
		}
		if v.err != nil && before != nil {
			v.disk = before.ID
		}
	}
	for i, v := range verdicts {
		if f, d := &found[i], l.disk(v.disk); v.err == nil {
			if d.Path, d.Mount = f.Path, f.Mount; f.Server != "" {
				d.Server = f.Server
			}
		}
	}
	return verdicts
}

// bareMountPoint returns where a disk should be mounted for an empty directory, or "". No layout may know the directory yet, so the
// others tell: /mnt/d2 is a bare mount point if /mnt/d1 is on a mount of its own.
func bareMountPoint(found []finding, i int) string {
	f := &found[i]
	parts := strings.Split(f.Path, "/")
	for k := range found {
		other := &found[k]
		if f.isEmpty() && (&Disk{Mount: other.Mount}).unmounted(f) && roster.Within(f.Path, filepath.Dir(other.Mount)) &&
			roster.Within(other.Path, other.Mount) && strings.Count(other.Path, "/") == len(parts)-1 {
			return strings.Join(parts[:strings.Count(other.Mount, "/")+1], "/")
		}
	}
	return ""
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
				v.err = absence("it is an older copy of " + found[first].Path)
				continue
			} else if first >= 0 {
				verdicts[first] = verdict{err: absence("it is an older copy of " + f.Path)}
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

// checkApart refuses two usable directories on one device.
func checkApart(found []finding, usable func(i int) bool) error {
	for i := range found {
		for k := range i {
			for _, device := range slices.Backward(found[i].devices) { // a drive's name says more than a number
				if usable(i) && usable(k) && slices.Contains(found[k].devices, device) {
					return fmt.Errorf("%s and %s are both on %s, and %w", found[k].Path, found[i].Path, device, ErrSameDevice)
				}
			}
		}
	}
	return nil
}
