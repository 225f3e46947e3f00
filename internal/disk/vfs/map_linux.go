package vfs

import (
	"os"
	"runtime/debug"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

var _ Mapper = (*osFile)(nil)

// mapPages maps the pages of a range. The range begins skip bytes into them.
func (f *osFile) mapPages(offset int64, length int) (mapped []byte, skip int, err error) {
	skip = int(offset % int64(os.Getpagesize()))
	err = control(f.File, func(fd int) (err error) {
		mapped, err = unix.Mmap(fd, offset-int64(skip), skip+length, unix.PROT_READ, unix.MAP_SHARED)
		return err
	})
	return mapped, skip, err
}

// Cached reports whether all of a range is in memory.
func (f *osFile) Cached(offset, length int64) bool {
	mapped, _, err := f.mapPages(offset, int(length))
	if err != nil {
		return false
	}
	defer unix.Munmap(mapped) //nolint:errcheck // it was mapped
	return isCached(mapped)
}

func (f *osFile) MapCached(offset int64, length int, read func([]byte)) (ok bool) {
	mapped, skip, err := f.mapPages(offset, length)
	if err != nil {
		return false
	}
	defer unix.Munmap(mapped) //nolint:errcheck // it was mapped
	// A fault that waits for the disk would read less at a time than ReadAt does, and hold up the goroutines of this processor.
	if !isCached(mapped) {
		return false
	}
	// The file may be cut meanwhile, or a page may leave the cache and fail to come back. Either would end the process.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			if _, fault := cause.(interface{ Addr() uintptr }); !fault {
				panic(cause)
			}
		}
	}()
	read(mapped[skip:])
	// What lies after the end of the file in its last page reads as zeros, without a fault.
	size, err := f.Size()
	return err == nil && offset+int64(length) <= size
}

// isCached reports whether all pages of a mapping are in memory.
func isCached(mapped []byte) bool {
	pages, ok := pageStates(mapped)
	return ok && !slices.ContainsFunc(pages, func(state byte) bool { return state&1 == 0 })
}

// pageStates returns a byte for each page of a mapping, whose lowest bit is set if the page is in memory (mincore).
func pageStates(mapped []byte) (_ []byte, ok bool) {
	page := os.Getpagesize()
	pages := make([]byte, (len(mapped)+page-1)/page)
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])), uintptr(len(mapped)), uintptr(unsafe.Pointer(&pages[0])))
	return pages, errno == 0
}
