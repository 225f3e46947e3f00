package diskset

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"weed/internal/disk"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/internal/security/secret"
)

// IsNew reports whether the machine has yet to Begin.
func (s *Set) IsNew() bool { return s.Machine == "" || s.Pending }

// Former describes the server that has used some of the directories with -dir.
type Former struct {
	Dirs     []string // that it has used; none for a new machine
	StateDir string   // with its master, its metadata and its secret; "" if there is none
}

// Former checks that a new machine may begin, and changes nothing.
func (s *Set) Former() (former Former, err error) {
	var found []roster.Finding
	for i := range s.found {
		f := &s.found[i]
		if err := errors.Join(f.Err, s.places[i].err); err != nil {
			return former, fmt.Errorf("the first start needs all disks, and %s can't be used: %w", f.Path, err)
		}
		if mount := bareMountPoint(s.found, i); mount != "" {
			return former, fmt.Errorf("the first start needs all disks, and nothing is mounted at %s: mount its disk, or take %s out of the list", mount, f.Path)
		}
		if f.damaged {
			return former, fmt.Errorf("%s: %w, and no other disk has that file: mount the other disks", f.Path, errDamaged)
		}
		if !f.Used && !f.State {
			continue
		}
		if other := slices.IndexFunc(found, func(o roster.Finding) bool { return o.Server != "" && f.Server != "" && o.Server != f.Server }); other >= 0 && !s.Pending {
			return former, fmt.Errorf("%s and %s have the files of different servers, and stores are never merged: empty one of them", found[other].Path, f.Path)
		}
		found, former.Dirs = append(found, f.Finding), append(former.Dirs, f.Path)
	}
	if s.Pending {
		for _, d := range s.Removed() {
			if d.Server != "" || d.ID == s.Seats[0].Disk && s.Seats[0].Dir == ConvertedDir {
				return former, fmt.Errorf("the first start was interrupted, and needs %s to go on: mount it, and add it to the list", d.Path)
			}
		}
		if s.Seats[0].Dir == ConvertedDir {
			former.StateDir = s.SeatDir(s.Seats[0])
		}
		return former, nil
	}
	if len(found) == 0 {
		return former, nil
	}
	before, places := roster.Match(found)
	for _, e := range before.Disks {
		if !slices.ContainsFunc(places, func(p roster.Place) bool { return p.Entry == e }) {
			return former, fmt.Errorf("the server also had the directory %s: mount it and add it to the list, or start with -dir and give it up with disk.forget", e.Path)
		}
	}
	i, err := roster.StateDir(found)
	if err == nil && found[i].State {
		former.StateDir = found[i].Path
	}
	return former, err
}

// Begin records the first layout, with so many seats, and then calls split. It may be repeated after a crash.
// The layout comes first, so from then on -dir refuses the directories.
func (s *Set) Begin(ctx context.Context, former Former, seats int, own *secret.Secret, split func() error) error {
	for i := range s.places {
		if err := s.Sharing(i); err != nil {
			return err
		}
	}
	if s.Machine == "" {
		host, _ := os.Hostname() // only for people
		host, _, _ = strings.Cut(host, ".")
		s.Layout = Layout{Machine: strings.TrimPrefix(host[:min(len(host), 40)]+"-"+newName()[:6], "-"), Pending: true}
		s.AddSeats(seats)
		s.warnOfParts()
		for i, p := range s.places {
			p.verdict = verdict{disk: rand.Text(), adopt: true}
			s.Disks = append(s.Disks, Disk{ID: p.disk})
			s.Disks[i].note(&s.found[i])
			if p.path == former.StateDir {
				s.Seats[0].Disk, s.Seats[0].Dir = p.disk, ConvertedDir
			}
		}
	}
	s.keepSecret(own)
	for _, d := range s.Removed() {
		s.forget(d.ID)
	}
	for _, p := range s.places {
		// No probe has run yet. The disks count as empty, so that the largest get the seats, and equal disks get them in their order.
		if u, err := vfs.OS.Usage(p.path); err == nil && p.usage.Load() == nil {
			p.usage.Store(&vfs.Usage{TotalBytes: u.TotalBytes, FreeBytes: u.TotalBytes})
		}
	}
	for seat := range s.Seats {
		if s.Ordinal(s.Seats[seat].Disk) < 0 && s.HasSpare() {
			s.move(seat, s.places[s.spare()].disk)
		}
	}
	saveAll := func() error {
		for i, err := range s.Save(ctx) {
			if err != nil {
				return fmt.Errorf("the first start needs all disks, and %s can't be written: %w", s.places[i].path, err)
			}
		}
		return nil
	}
	if err := saveAll(); err != nil {
		return err
	}
	if err := split(); err != nil {
		return err
	}
	s.survey() // the servers have new ids
	s.take(s.match(s.found, func(int, disk.Absence) bool { return false }))
	s.Pending = false
	return saveAll()
}

// warnOfParts names the directories that are not whole disks although others are. No layout can tell yet whether a disk is missing on the host.
func (s *Set) warnOfParts() {
	if !slices.ContainsFunc(s.found, func(f finding) bool { return f.mount.Root == "/" && f.mount.Point != "/" }) {
		return
	}
	for i := range s.found {
		if f := &s.found[i]; f.isEmpty() && !f.fast && f.mount.Point != "" && f.mount.Root != "/" {
			s.cfg.Log.Warn("a new disk is only a directory of a file system: in a container, check that the host has mounted its disk",
				"directory", f.Path, "shows", f.mount.Root, "of", f.mount.Source)
		}
	}
}
