package vfs

import (
	"cmp"
	"maps"
	"slices"
	"syscall"
	"time"
)

// A BadSector of a Mem behaves as it does below Linux, which reads and writes whole pages:
//
//   - A read returns the bytes before the sector's page, and EIO.
//   - A write of a part of the page fails, because the system has to read the page first. So does a truncation within the page.
//   - A write of the whole page heals the sector. As on XFS, that holds for the last page of a file, too: see WritePages.
type BadSector struct {
	Delay time.Duration // before each failure
	Stays bool          // a write succeeds, and does not heal the sector
	// BlockBytes takes the place of the page, for a file system with larger blocks.
	BlockBytes int64
	// WriteErrno takes the place of EIO in writes and truncations.
	WriteErrno syscall.Errno
}

func (s BadSector) bytes() int64 { return cmp.Or(s.BlockBytes, pageSize) }

func (s BadSector) writeError() error { return cmp.Or(s.WriteErrno, syscall.EIO) }

// Spoil gives a file a bad sector at an offset. The sector outlives a crash, and goes away with the file.
func (m *Mem) Spoil(name string, offset int64, sector BadSector) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.find(name)
	if err == nil && (n.entries != nil || offset < 0 || offset >= n.now.size) {
		err = syscall.EINVAL
	}
	if err != nil {
		return pathError("spoil", name, err)
	}
	if n.bad == nil {
		n.bad = badSectors{}
	}
	n.bad[offset-offset%sector.bytes()] = sector
	return nil
}

// BadPages returns the offsets of a file's pages that have a bad sector.
func (m *Mem) BadPages(name string) []int64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if n, err := m.find(name); err == nil {
		return slices.Sorted(maps.Keys(n.bad))
	}
	return nil
}

// SectorFailures returns how many calls have failed at a bad sector.
func (m *Mem) SectorFailures() int { return int(m.sectorFailures.Load()) }

// badSectors are the bad sectors of a file, by the offsets of their pages.
type badSectors map[int64]BadSector

// meetSector looks for the first bad page that a call has to read. It waits for that sector, and returns the offset of its page.
func (f *memFile) meetSector(reads func(page, pageEnd, fileEnd int64) bool) (page int64, sector BadSector, met bool) {
	f.disk.mu.RLock()
	for at, s := range f.node.bad {
		if !f.closed.Load() && (!met || at < page) && reads(at, at+s.bytes(), f.node.now.size) {
			page, sector, met = at, s, true
		}
	}
	f.disk.mu.RUnlock()
	if met {
		f.disk.sectorFailures.Add(1)
		time.Sleep(sector.Delay)
	}
	return page, sector, met
}

// follow removes the sectors that a change has healed or freed.
func (b badSectors) follow(c change) {
	maps.DeleteFunc(b, func(page int64, s BadSector) bool {
		written := c.kind == changeBytes && page < c.offset+int64(len(c.data)) && !s.Stays
		return page >= c.offset && (written || c.kind == changeSize)
	})
}
