package disk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/disk/vfs"
)

// FS is a vfs.FS for one directory whose calls go through a Watch.
//
// Calls on names and on small files return when the disk hangs, because heartbeats and commands make them. Reads and writes of other
// files stay in the caller's goroutine: a second goroutine would cost more than a small write, and would outlive the caller's buffer.
//
// An FS can be fenced, permanently. Then it changes no name and no small file any more. It fences itself when it abandons a change. So
// the directory is left as a crash would leave it, and may be opened again through a new FS once this FS is Quiet.
type FS struct {
	// Mount is where the directory is stored, if the owner has set it before the first call.
	Mount Mount

	inner vfs.FS
	watch *Watch
	// inPlace fails if the path no longer leads to the directory. It is called before each change of a name.
	inPlace func() error

	fence    atomic.Pointer[error]
	changing atomic.Int32
	removals removals
	sharing  sharing
	denials  denials

	usageMu sync.Mutex
	usage   vfs.Usage     // the latest result
	asking  *usageRequest // the call in flight
}

type usageRequest struct {
	done chan struct{}
	late context.Context //nolint:containedctx // a deadline that all callers share
	err  error
}

// usagePatience bounds the wait for the free space of a disk. After that, callers get the last known figures.
const usagePatience = 250 * time.Millisecond

// NewFS returns an FS that is not fenced.
func NewFS(inner vfs.FS, watch *Watch, inPlace func() error) *FS {
	return &FS{inner: inner, watch: watch, inPlace: inPlace, sharing: sharing{bytesOf: vfs.SharedBytes}}
}

// Fence refuses all later changes of names and small files with why.
func (f *FS) Fence(why error) { f.fence.CompareAndSwap(nil, &why) }

// Fenced reports whether the FS refuses changes.
func (f *FS) Fenced() bool { return f.fence.Load() != nil }

// Quiet reports whether no abandoned change can still take effect.
func (f *FS) Quiet() bool { return f.changing.Load() == 0 }

// change runs a call that changes the disk, and gives up if the disk hangs.
func (f *FS) change(k Kind, name string, call func() error) error {
	err := f.watch.Try(context.Background(), k, func() error {
		f.changing.Add(1)
		defer f.changing.Add(-1)
		if why := f.fence.Load(); why != nil {
			return fmt.Errorf("%s: %w", name, *why)
		}
		return call()
	})
	if errors.Is(err, ErrAbandoned) {
		f.Fence(ErrHung)
	}
	return err
}

// changeName is change for a call that finds its file by the path, and so could reach a bare mount point.
func (f *FS) changeName(name string, call func() error) error {
	return f.change(Write, name, func() error {
		if err := f.inPlace(); err != nil {
			return err
		}
		return call()
	})
}

// look runs a call that changes nothing, and gives up if the disk hangs.
func look[T any](w *Watch, call func() (T, error)) (result T, err error) {
	results := make(chan T, 1)
	err = w.Try(context.Background(), Read, func() error {
		r, err := call()
		results <- r
		return err
	})
	if err == nil {
		result = <-results
	}
	return result, err
}

// OpenFile implements vfs.FS.
func (f *FS) OpenFile(name string, flag int, perm fs.FileMode) (file vfs.File, err error) {
	open := func() (vfs.File, error) { return f.inner.OpenFile(name, flag, perm) }
	if flag == os.O_RDONLY {
		file, err = look(f.watch, open)
	} else {
		opened := make(chan vfs.File, 1) // the collector closes a file that is opened too late
		if err = f.changeName(name, func() error {
			file, err := open()
			opened <- file
			return err
		}); err == nil {
			file = <-opened
		}
	}
	if f.denials.note(name, err); err != nil {
		return nil, err
	}
	if strings.HasPrefix(path.Base(name), ".") || path.Ext(name) == ".tmp" {
		return smallFile{file, f}, nil
	}
	data := dataFile{file, f.watch, f.watch.sectors.of(name, flag&os.O_TRUNC != 0), &f.removals.ownBytes}
	if data.bad.wary.Load() {
		vfs.StopReadAhead(file)
	}
	if d, ok := file.(vfs.Descriptor); ok {
		return &systemFile{data, d}, nil
	}
	return &data, nil
}

// ReadDir implements vfs.FS.
func (f *FS) ReadDir(name string) ([]fs.DirEntry, error) {
	return look(f.watch, func() ([]fs.DirEntry, error) { return f.inner.ReadDir(name) })
}

// Stat implements vfs.FS.
func (f *FS) Stat(name string) (fs.FileInfo, error) {
	return look(f.watch, func() (fs.FileInfo, error) {
		info, err := f.inner.Stat(name)
		if errors.Is(err, fs.ErrNotExist) { // a bare mount point has no file at all, and must not pass for a deletion
			if gone := f.inPlace(); gone != nil {
				return nil, gone
			}
		}
		return info, err
	})
}

// Rename implements vfs.FS.
func (f *FS) Rename(oldName, newName string) error {
	err := f.changeName(oldName, func() error {
		return f.removing(newName, func() error { return f.inner.Rename(oldName, newName) })
	})
	if err == nil {
		f.watch.sectors.rename(oldName, newName)
		f.denials.note(newName, nil)
	}
	return err
}

// Remove implements vfs.FS.
func (f *FS) Remove(name string) error {
	defer f.watch.sectors.rename(name, "")
	f.denials.note(name, nil) // the file is not needed
	return f.changeName(name, func() error {
		return f.removing(name, func() error { return f.inner.Remove(name) })
	})
}

// MkdirAll implements vfs.FS.
func (f *FS) MkdirAll(name string, perm fs.FileMode) error {
	return f.changeName(name, func() error { return f.inner.MkdirAll(name, perm) })
}

// SyncDir implements vfs.FS.
func (f *FS) SyncDir(name string) error {
	return f.change(Sync, name, func() error { return f.inner.SyncDir(name) })
}

// Lock implements vfs.FS. It is never abandoned, because nobody would release a lock that is taken late.
func (f *FS) Lock(name string) (lock io.Closer, err error) {
	err = f.watch.Do(Write, func() (err error) {
		lock, err = f.inner.Lock(name)
		return err
	})
	return lock, err
}

// Usage implements vfs.FS. Callers share one call, and do not wait long for it.
func (f *FS) Usage(name string) (vfs.Usage, error) {
	f.usageMu.Lock()
	r := f.asking
	if r == nil {
		late, stop := context.WithTimeout(context.Background(), usagePatience)
		r = &usageRequest{done: make(chan struct{}), late: late}
		f.asking = r
		go func() {
			defer stop()
			usage, err := f.removals.measure(func() (vfs.Usage, error) { return f.inner.Usage(name) })
			f.usageMu.Lock()
			defer f.usageMu.Unlock()
			f.usage, f.asking, r.err = usage, nil, err
			close(r.done)
		}()
	}
	f.usageMu.Unlock()
	select {
	case <-r.done:
	case <-r.late.Done():
	}
	f.usageMu.Lock()
	defer f.usageMu.Unlock()
	return f.usage, r.err
}

// smallFile is a file whose calls can be abandoned. They work on copies of the caller's buffers.
type smallFile struct {
	vfs.File
	fs *FS
}

func (s smallFile) ReadAt(p []byte, offset int64) (int, error) {
	type read struct {
		bytes []byte
		err   error
	}
	r, err := look(s.fs.watch, func() (read, error) {
		own := make([]byte, len(p))
		n, err := s.File.ReadAt(own, offset)
		return read{own[:n], err}, nil
	})
	if err != nil {
		return 0, err
	}
	return copy(p, r.bytes), r.err
}

func (s smallFile) WriteAt(p []byte, offset int64) (int, error) {
	own := slices.Clone(p)
	var written atomic.Int64
	err := s.fs.change(Write, s.Name(), func() error {
		n, err := s.File.WriteAt(own, offset)
		written.Store(int64(n))
		return err
	})
	return int(written.Load()), err
}

func (s smallFile) Truncate(size int64) error {
	return s.fs.change(Write, s.Name(), func() error { return s.File.Truncate(size) })
}

func (s smallFile) Sync() error { return s.fs.change(Sync, s.Name(), s.File.Sync) }

// dataFile is a file whose calls are only watched.
type dataFile struct {
	vfs.File
	watch   *Watch
	bad     *badPages
	written *atomic.Int64 // by all files of the FS
}

// Sync is never refused: a log takes a failed sync for lost data. Only a write that was admitted leads to a sync, so syncs are bounded too.
func (d *dataFile) Sync() error {
	d.watch.Begin(Sync)
	err := d.File.Sync()
	d.watch.End(Sync, err)
	return err
}

// Unwrap returns the file below, for vfs.Abandon.
func (d *dataFile) Unwrap() vfs.File { return d.File }

// Uncache implements vfs.Uncacher.
func (d *dataFile) Uncache(offset, length int64) error {
	if u, ok := d.File.(vfs.Uncacher); ok {
		return u.Uncache(offset, length)
	}
	return nil
}

// WriteBack implements vfs.WriteBacker. It counts as a sync. So a disk that takes these writes does not hang, even if a sync waits for them.
func (d *dataFile) WriteBack(offset, length int64) error {
	return d.watch.Do(Sync, func() error { return vfs.WriteBack(d.File, offset, length) })
}

// MapCached implements vfs.Mapper.
func (d *dataFile) MapCached(offset int64, length int, read func([]byte)) bool {
	m, ok := d.File.(vfs.Mapper)
	return ok && m.MapCached(offset, length, read)
}

// Allocate serves vfs.Allocate.
func (d *dataFile) Allocate(offset, length int64) {
	_ = d.watch.Do(Write, func() error { // the write that follows reports a broken disk
		vfs.Allocate(d.File, offset, length)
		return nil
	})
}

// Punch implements vfs.Puncher.
func (d *dataFile) Punch(offset, length int64) error {
	p, ok := d.File.(vfs.Puncher)
	if !ok {
		return errors.ErrUnsupported
	}
	return d.watch.Do(Write, func() error { return p.Punch(offset, length) })
}

// systemFile is a dataFile that can be sent with sendfile.
type systemFile struct {
	dataFile
	vfs.Descriptor
}
