package storage

import (
	"io/fs"
	"path"
	"slices"

	"weed/internal/disk/reserve"
	"weed/internal/disk/vfs"
)

// Other programs can take the free space that a Store keeps. But deletions and compactions must write a few blocks before they free
// any. So each directory holds some blocks in a file.
const (
	reserveFileName  = ".weed.reserve"
	reserveFileBytes = 1 << 20
)

// reservedExtensions are those of index files, and of the files that writeFileAtomic writes.
var reservedExtensions = []string{".idx", ".crc", ".cpx", ".cpc", ".tmp"}

// reservedFS is the disk of one directory. When the disk is full, files with reservedExtensions get space from its reserve file.
type reservedFS struct {
	vfs.FS
	reserve *reserve.File
}

func (r *reservedFS) OpenFile(name string, flag int, perm fs.FileMode) (f vfs.File, err error) {
	from := r.reserve
	if !slices.Contains(reservedExtensions, path.Ext(name)) {
		return r.FS.OpenFile(name, flag, perm)
	}
	err = from.Spend(func() error {
		f, err = r.FS.OpenFile(name, flag, perm)
		return err
	})
	if err != nil {
		return nil, err
	}
	return reservedFile{f, from}, nil
}

type reservedFile struct {
	vfs.File
	from *reserve.File
}

func (f reservedFile) WriteAt(p []byte, offset int64) (n int, err error) {
	err = f.from.Spend(func() error {
		n, err = f.File.WriteAt(p, offset)
		return err
	})
	return n, err
}

// Uncache implements vfs.Uncacher, so that a scrub sees the disk below an index file.
func (f reservedFile) Uncache(offset, length int64) error {
	vfs.Uncache(f.File, offset, length)
	return nil
}

// WriteBack implements vfs.WriteBacker.
func (f reservedFile) WriteBack(offset, length int64) error {
	return vfs.WriteBack(f.File, offset, length)
}

// refillReserveFiles takes only space that blobs could take, so never the space that a compaction counts on.
func (s *Store) refillReserveFiles() {
	if s.cfg.MinFreePercent == 0 && s.cfg.MinFreeBytes == 0 && !s.cfg.ReserveForCompaction {
		return // the operator wants no reserve
	}
	for i, d := range s.measure() {
		if disk := s.dirs[i].writable(); disk != nil && d.SpareBytes >= reserveFileBytes {
			disk.reserve.Refill()
		}
	}
}

// writeTombstones calls write, again if the reserve file can free space for it. Half of that file stays for the index entries of
// the tombstones, and for the compaction.
func (v *Volume) writeTombstones(write func() error) error {
	if disk, ok := v.fs.(*reservedFS); ok {
		return disk.reserve.SpendHalf(write)
	}
	return write()
}
