package disk

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"weed/internal/disk/vfs"
)

const (
	// maxBadPages bounds the pages that are remembered of one file.
	maxBadPages = 256
	// retryPageAfter is how long a slow page is not read again. A weak sector may give its bytes at a later attempt.
	retryPageAfter = time.Hour
)

// sectors remembers the pages of a disk that could not be read. A drive may try a bad sector for many seconds, and does nothing else
// meanwhile. The disk then counts as hung, and its files are opened again. So the pages are kept by the names of their files.
type sectors struct {
	count atomic.Uint64 // of the pages that were confirmed

	mu    sync.Mutex
	files map[string]*badPages
	// failing are the files with pages that wait for a probe. A repair may have replaced such a file already.
	failing map[*badPages]bool
}

// badPages are the pages of one file.
type badPages struct {
	some atomic.Bool // pages may have entries; a healthy file takes no lock
	// wary says that a read has failed or stalled. Read-ahead would run into the bad sector without an error that shows where it is.
	wary atomic.Bool

	mu    sync.Mutex
	pages map[int64]*badPage
}

type badPage struct {
	phase     pagePhase
	failedAt  time.Time
	slow      bool
	confirmed bool // a later probe has succeeded, so the fault is the sector's and not the whole disk's
}

type pagePhase uint8

const (
	unreadable pagePhase = iota
	rewritten            // and probably healed
	staysBad
)

// BadSectors counts the pages that could not be read while the disk worked, since the watch was created.
func (w *Watch) BadSectors() uint64 { return w.sectors.count.Load() }

// of returns the pages of a file. isNew drops those of an earlier file with that name.
func (s *sectors) of(name string, isNew bool) *badPages {
	s.mu.Lock()
	defer s.mu.Unlock()
	if isNew || s.files[name] == nil {
		s.files[name] = new(badPages)
	}
	return s.files[name]
}

// rename follows a file to a new name, or with "" forgets it.
func (s *sectors) rename(oldName, newName string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	file := s.files[oldName]
	delete(s.files, oldName)
	delete(s.files, newName)
	if file != nil && newName != "" {
		s.files[newName] = file
	}
}

func (s *sectors) awaitProbe(file *badPages) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failing[file] = true
}

// beginProbe returns the files on which the next probe decides.
func (s *sectors) beginProbe() (failing []*badPages) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer clear(s.failing)
	return slices.Collect(maps.Keys(s.failing))
}

// endProbe takes the result. If the probe has failed, the errors were those of the whole disk, and say nothing about sectors.
func (s *sectors) endProbe(failing []*badPages, diskWorks bool) {
	for _, file := range failing {
		file.update(func(_ int64, p *badPage) (keep bool) {
			if diskWorks && !p.confirmed {
				p.confirmed = true
				s.count.Add(1)
			}
			return p.confirmed
		})
	}
}

// update calls change for each page, and forgets the pages that are not to be kept.
func (b *badPages) update(change func(offset int64, p *badPage) (keep bool)) {
	if !b.some.Load() {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.pages, func(offset int64, p *badPage) bool { return !change(offset, p) })
	b.some.Store(len(b.pages) > 0)
}

// spared returns how many bytes of a range come before the first page that is known to fail slowly.
func (b *badPages) spared(offset, length int64) int64 {
	b.update(func(page int64, p *badPage) bool {
		if p.slow && p.phase != rewritten && page+vfs.PageBytes > offset && time.Since(p.failedAt) < retryPageAfter {
			length = min(length, max(page-offset, 0))
		}
		return true
	})
	return length
}

func (b *badPages) noteFailure(offset int64, slow bool) {
	b.wary.Store(true)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.pages == nil {
		b.pages = map[int64]*badPage{}
	}
	switch p := b.pages[vfs.PageOf(offset)]; {
	case p != nil:
		if p.failedAt, p.slow = time.Now(), slow; p.phase == rewritten {
			p.phase = staysBad
		}
	case len(b.pages) < maxBadPages:
		b.pages[vfs.PageOf(offset)] = &badPage{failedAt: time.Now(), slow: slow}
		b.some.Store(true)
	}
}

// noteSuccess follows a read or a write of a range.
func (b *badPages) noteSuccess(k Kind, offset int64, n int) {
	b.update(func(page int64, p *badPage) bool {
		if p.phase != unreadable || max(page, offset) >= min(page+vfs.PageBytes, offset+int64(n)) {
			return p.phase != rewritten || time.Since(p.failedAt) < retryPageAfter
		}
		p.phase = rewritten
		return k == Write
	})
}

// BadPages is for vfs.BadPagesOf.
func (d *dataFile) BadPages() (all []vfs.BadPage) {
	d.bad.update(func(offset int64, p *badPage) bool {
		if p.confirmed && p.phase != rewritten {
			all = append(all, vfs.BadPage{Offset: offset, Stays: p.phase == staysBad})
		}
		return true
	})
	slices.SortFunc(all, func(a, b vfs.BadPage) int { return cmp.Compare(a.Offset, b.Offset) })
	return all
}

var errKnownBad = fmt.Errorf("%w (a bad sector, which is not read again)", syscall.EIO)

func (d *dataFile) ReadAt(p []byte, offset int64) (int, error) {
	if err := d.watch.Enter(Read); err != nil {
		return 0, err
	}
	spared, began := d.bad.spared(offset, int64(len(p))), time.Now()
	n, err := d.File.ReadAt(p[:spared], offset)
	d.bad.noteSuccess(Read, offset, n)
	switch took := time.Since(began); {
	case vfs.IsUnreadable(err):
		d.bad.noteFailure(offset+int64(n), took >= d.watch.cfg.HungAfter/5)
		d.watch.sectors.awaitProbe(d.bad)
	case took >= d.watch.cfg.HungAfter:
		d.bad.wary.Store(true)
	}
	d.watch.End(Read, err)
	if err == nil && n < len(p) {
		err = &fs.PathError{Op: "read", Path: d.Name(), Err: errKnownBad}
	}
	return n, err
}

func (d *dataFile) WriteAt(p []byte, offset int64) (int, error) {
	isReadFirst := func(edge int64) bool { return edge%vfs.PageBytes != 0 && d.bad.spared(edge, 1) == 0 }
	if isReadFirst(offset) || isReadFirst(offset+int64(len(p))) {
		return 0, &fs.PathError{Op: "write", Path: d.Name(), Err: errKnownBad}
	}
	if err := d.watch.Enter(Write); err != nil {
		return 0, err
	}
	n, err := d.File.WriteAt(p, offset)
	d.written.Add(int64(n))
	d.bad.noteSuccess(Write, offset, n)
	d.watch.End(Write, d.ofDisk(err, offset+int64(n)))
	return n, err
}

func (d *dataFile) Truncate(size int64) error {
	if err := d.watch.Enter(Write); err != nil {
		return err
	}
	err := d.File.Truncate(size)
	d.bad.update(func(page int64, _ *badPage) bool { return err != nil || page < size })
	d.watch.End(Write, d.ofDisk(err, size))
	return err
}

// ofDisk returns what the error of a change says about the disk. A change within a bad page fails in a read, which says nothing.
func (d *dataFile) ofDisk(err error, offset int64) error {
	if vfs.IsUnreadable(err) && vfs.IsAtBadBlock(d, offset) {
		return nil
	}
	return err
}
