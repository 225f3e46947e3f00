package vfs

import (
	"errors"
	"io"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// pinScanBytes is how much of a file is evicted and inspected at a time. A page that is read in between counts as pinned.
const pinScanBytes = 64 << 20

// FindPinned evicts a file from the page cache, and returns the pages that remain. The kernel keeps every folio that a socket or a
// pipe of any process refers to. It also keeps dirty pages, so the caller syncs first.
func FindPinned(f File) (Pinned, error) {
	var p Pinned
	err := inspectCache(f, func(c *fileCache) error {
		p = Pinned{pageBytes: int64(os.Getpagesize()), folioBytes: c.folioBytes}
		step := max(pinScanBytes, c.folioBytes)
		for offset := int64(0); offset < c.size; offset += step {
			for i, isPinned := range c.evict(offset, step) {
				if !isPinned {
					continue
				}
				if p.pages == nil {
					p.pages = make([]uint64, c.size/p.pageBytes/64+1)
				}
				page := offset/p.pageBytes + int64(i)
				p.pages[page/64] |= 1 << (page % 64)
			}
		}
		return nil
	})
	return p, err
}

// DetachPinned prepares a truncation at an offset, so that neither the truncation nor later appends change bytes in a socket.
// If the folio at the offset is pinned, DetachPinned rewrites one page with the same bytes, bypassing the page cache. That makes the
// kernel remove the folio from the file. It has no effect on a file system without direct I/O.
//
// Nobody else may write to the file meanwhile. A crash can leave zeros between the end of the file and the end of its last page.
func DetachPinned(f File, offset int64) error {
	return inspectCache(f, func(c *fileCache) error {
		pageBytes, inFolio := int64(os.Getpagesize()), offset%c.folioBytes
		if offset >= c.size || inFolio == 0 || !c.evict(offset-inFolio, c.folioBytes)[inFolio/pageBytes] {
			return nil
		}
		direct := openDirect(f.Name())
		if direct == nil {
			return nil
		}
		defer direct.Close() //nolint:errcheck // its writes are durable when they return
		// Direct I/O needs aligned memory.
		page, err := unix.Mmap(-1, 0, int(pageBytes), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
		if err != nil {
			return err
		}
		defer unix.Munmap(page) //nolint:errcheck // it was mapped
		start := offset - offset%pageBytes
		if _, err := f.ReadAt(page, start); err != nil && err != io.EOF {
			return err
		}
		if _, err := direct.WriteAt(page, start); !errors.Is(err, unix.EINVAL) { // EINVAL: the blocks are larger than a page
			return err
		}
		return nil
	})
}

// fileCache is the part of the page cache that belongs to one file.
type fileCache struct {
	file       *osFile
	size       int64
	folioBytes int64
}

// inspectCache calls do with the cache of a file. It skips a file that has no Descriptor, because sendfile needs one.
func inspectCache(f File, do func(*fileCache) error) error {
	d, ok := f.(Descriptor)
	if !ok {
		return nil
	}
	own, err := d.Reopen()
	if err != nil {
		return err
	}
	defer own.Close() //nolint:errcheck // it is only read
	var stat unix.Stat_t
	var statfs unix.Statfs_t
	if err := control(own, func(fd int) error { return errors.Join(unix.Fstat(fd, &stat), unix.Fstatfs(fd, &statfs)) }); err != nil {
		return err
	}
	// The largest folio is a huge page, which has as many pages as a page has 8-byte pointers.
	pageBytes := int64(os.Getpagesize())
	c := &fileCache{file: &osFile{File: own}, size: stat.Size, folioBytes: pageBytes * pageBytes / 8}
	if statfs.Type == unix.TMPFS_MAGIC { // tmpfs evicts nothing, but its block size shows whether it uses huge pages
		c.folioBytes = max(pageBytes, int64(stat.Blksize)) //nolint:unconvert // the type differs between architectures
	}
	return do(c)
}

// evict drops a range from the cache, and reports for each page whether it remains. The range begins inside the file, at a multiple of
// folioBytes. If the system does not report what is cached, all pages count as remaining.
func (c *fileCache) evict(offset, length int64) []bool {
	pageBytes, inFile := int64(os.Getpagesize()), min(length, c.size-offset)
	remaining := slices.Repeat([]bool{true}, int((inFile+pageBytes-1)/pageBytes))
	mapped, _, err := c.file.mapPages(offset, int(inFile))
	if err != nil {
		return remaining
	}
	defer unix.Munmap(mapped) //nolint:errcheck // it was mapped
	// The second attempt drops pages that were being read ahead during the first.
	for attempt := 0; attempt < 2 && slices.Contains(remaining, true); attempt++ {
		Uncache(c.file, offset, length)
		if states, ok := pageStates(mapped); ok {
			for i, state := range states {
				remaining[i] = state&1 != 0
			}
		}
	}
	return remaining
}
