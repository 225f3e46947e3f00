package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const sectorBytes = 4096

type badSector struct {
	delay    time.Duration // before a read fails
	staysBad bool          // a write reports success, but does not heal the sector
}

// badSectors is the file "bad".
type badSectors struct {
	file

	mu       sync.Mutex
	byNumber map[int64]badSector
}

// touched reports whether a read fails, and how long the disk tries before that.
func (b *badSectors) touched(offset, size int64) (delay time.Duration, fails bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for number, sector := range b.byNumber {
		if offset < (number+1)*sectorBytes && number*sectorBytes < offset+size {
			delay, fails = max(delay, sector.delay), true
		}
	}
	return delay, fails
}

// heal forgets the sectors that a write has covered completely.
func (b *badSectors) heal(offset, size int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.byNumber, func(number int64, sector badSector) bool {
		return !sector.staysBad && offset <= number*sectorBytes && (number+1)*sectorBytes <= offset+size
	})
}

func (b *badSectors) Write(_ context.Context, _ fs.FileHandle, data []byte, _ int64) (uint32, syscall.Errno) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if strings.TrimSpace(string(data)) == "none" {
		clear(b.byNumber)
		return uint32(len(data)), 0
	}
	var number, millis int64
	var staysBad bool
	if _, err := fmt.Sscan(string(data), &number, &millis, &staysBad); err != nil {
		return 0, syscall.EINVAL
	}
	b.byNumber[number] = badSector{time.Duration(millis) * time.Millisecond, staysBad}
	return uint32(len(data)), 0
}

func (b *badSectors) Read(_ context.Context, _ fs.FileHandle, dest []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var text []byte
	for _, number := range slices.Sorted(maps.Keys(b.byNumber)) {
		text = fmt.Appendln(text, number)
	}
	return fuse.ReadResultData(dest[:copy(dest, text[min(offset, int64(len(text))):])]), 0
}
