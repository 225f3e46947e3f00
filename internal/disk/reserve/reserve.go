// Package reserve keeps a file that only takes disk space, and gives the space back when the disk is full. A server needs a few
// blocks to start, and to record the deletions that free more.
package reserve

import (
	"crypto/rand"
	"errors"
	"os"
	"path"
	"sync"
	"syscall"

	"weed/internal/disk/vfs"
)

const (
	stepBytes = 16 << 10
	// diskShare bounds a reserve to one part in so many of its disk.
	diskShare = 32
	// marginBytes stay free after a refill: other servers on the disk need them to free more.
	marginBytes = 256 << 10
)

// IsNoSpace reports whether err says that a disk or a quota is full.
func IsNoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// File is a reserve. Its methods may be called concurrently.
type File struct {
	disk vfs.FS
	name string
	want int64

	mu   sync.Mutex
	size int64
}

// New returns the reserve of this name, which is to have want bytes. New writes nothing: Refill creates the file.
func New(disk vfs.FS, name string, want int64) *File {
	r := &File{disk: disk, name: name, want: want}
	if u, err := disk.Usage(path.Dir(name)); err == nil {
		r.want = min(want, int64(u.TotalBytes/diskShare))
	}
	if info, err := disk.Stat(name); err == nil {
		r.size = info.Size()
	}
	return r
}

// Refill completes the reserve if the disk has space, and reports whether it is complete. Servers work without a reserve, so a
// failure is no error.
func (r *File) Refill() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.size >= r.want {
		return true
	}
	if u, err := r.disk.Usage(path.Dir(r.name)); err != nil || u.FreeBytes < uint64(r.want-r.size+marginBytes) {
		return false
	}
	f, err := r.disk.OpenFile(r.name, os.O_WRONLY|os.O_CREATE, 0o640)
	if err != nil {
		return false
	}
	filling := make([]byte, r.want-r.size) // not zeros, which a file system may compress
	_, _ = rand.Read(filling)              // never fails
	n, err := f.WriteAt(filling, r.size)
	r.size += int64(n)
	return errors.Join(err, f.Close()) == nil
}

// Spend calls write, and calls it again with more free space while it fails for a full disk and something is left to give.
func (r *File) Spend(write func() error) error { return r.spend(0, write) }

// SpendHalf is Spend for a less urgent write: half of the reserve stays.
func (r *File) SpendHalf(write func() error) error { return r.spend(r.want/2, write) }

// spend gives little at a time, because other programs take what is free, too.
func (r *File) spend(keep int64, write func() error) error {
	for step := int64(stepBytes); ; step *= 2 {
		if err := write(); !IsNoSpace(err) || !r.shrink(step, keep) {
			return err
		}
	}
}

func (r *File) shrink(by, keep int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.size <= keep {
		return false
	}
	f, err := r.disk.OpenFile(r.name, os.O_WRONLY, 0)
	if err != nil {
		return false
	}
	size := max(r.size-by, keep)
	// Some file systems reuse blocks only after a sync.
	if err := errors.Join(f.Truncate(size), f.Sync(), f.Close()); err != nil {
		return false
	}
	r.size = size
	return true
}
