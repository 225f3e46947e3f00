package diskset

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"weed/internal/disk"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv/boltkv"
)

// IsFast reports whether the path with an ordinal is one of Config.Fast.
func (s *Set) IsFast(i int) bool { return s.places[i].fast }

// Count returns the number of paths, with the fast directories.
func (s *Set) Count() int { return len(s.places) }

// Space returns the size and the free space of the disk at the path with an ordinal. They are 0 until its first probe.
func (s *Set) Space(i int) vfs.Usage { return s.places[i].space() }

// OthersCanRead is disk.OthersCanRead for the path with an ordinal, as of its latest probe.
func (s *Set) OthersCanRead(i int) bool { return s.places[i].readable.Load() }

func (p *place) space() vfs.Usage {
	if usage := p.usage.Load(); usage != nil {
		return *usage
	}
	return vfs.Usage{}
}

// CheckFast refuses fast directories that would hide volumes, and a list that lacks the fast directories of most seats.
func (s *Set) CheckFast() error {
	for i := range s.found {
		if f := &s.found[i]; f.fast && (f.Server != "" || f.file == nil && (f.Used || f.State)) {
			return fmt.Errorf("%s has the files of a server, and no volume server would serve them: name an empty directory", f.Path)
		} else if f.fast && f.file == nil && !errors.Is(f.Err, disk.ErrHung) && !slices.ContainsFunc(s.Disks, func(d Disk) bool { return d.Path == f.Path }) {
			// A new fast directory may be on any file system, so nothing else would notice a typing error.
			if _, err := os.Stat(f.Path + "/."); errors.Is(err, syscall.ENOTDIR) {
				return fmt.Errorf("%s is not a directory", f.Path)
			} else if err != nil {
				return fmt.Errorf("create the directory %s on its SSD first: %w", f.Path, err)
			}
		}
	}
	var lacking []string
	for _, d := range s.Removed() {
		if d.Fast && slices.ContainsFunc(s.Seats, func(seat Seat) bool { return seat.Disk == d.ID }) {
			lacking = append(lacking, d.Path)
		}
	}
	if !s.Clustered && len(lacking) > len(s.Seats)/2 {
		return fmt.Errorf("most copies of the metadata are in %q: list these directories. To stop using them, take out one at a time", lacking)
	}
	return nil
}

// FastPaths returns where the fast directories were that are at no path now.
func (s *Set) FastPaths() (paths []string) {
	for _, d := range s.Removed() {
		if d.Fast && !slices.ContainsFunc(s.places, func(p *place) bool { return p.path == d.Path }) {
			paths = append(paths, d.Path)
		}
	}
	return paths
}

// HasFastSpare reports whether the next seat would get a fast directory that has worked for some time. A disk that comes and goes would
// otherwise cost a copy of all metadata each time.
func (s *Set) HasFastSpare(worked time.Duration) bool {
	i := s.spare()
	return i >= 0 && s.places[i].fast && time.Since(s.places[i].lastBroken) >= worked
}

// fits reports whether a directory has space for the metadata to double.
func (s *Set) fits(p *place) bool { return p.space().FreeBytes >= 2*s.metadataBytes() }

// TooSmall returns why the fast directory with an ordinal gets no seat although it works, or "".
func (s *Set) TooSmall(i int) string {
	if p := s.places[i]; !s.HasSeat(i) && p.space().TotalBytes > 0 && !s.fits(p) {
		return "it needs twice as much free space as the metadata takes"
	}
	return ""
}

// measureEvery is how long the size of the metadata is remembered.
const measureEvery = time.Minute

// metadataBytes returns the size of the largest copy of the metadata that can be read.
func (s *Set) metadataBytes() uint64 {
	if time.Since(s.measuredAt) < measureEvery {
		return s.measuredBytes
	}
	var places []*place
	files := map[*place]string{}
	for _, seat := range s.Seats {
		if i := s.Ordinal(seat.Disk); i >= 0 && !s.Status(i).State.Broken() {
			places, files[s.places[i]] = append(places, s.places[i]), filepath.Join(s.SeatDir(seat), "filer", boltkv.FileName)
		}
	}
	sizes := onEach(places, disk.HungAfter, 0, func(p *place) uint64 {
		info, err := os.Stat(files[p])
		if err != nil { // a database keeps the metadata, or the seat is new
			return 0
		}
		return uint64(info.Size())
	})
	s.measuredAt, s.measuredBytes = time.Now(), slices.Max(append(sizes, 0))
	return s.measuredBytes
}
