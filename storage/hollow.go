package storage

import (
	"errors"
	"io"
	"os"
	"runtime"
	"slices"
	"sync"
	"weak"

	"weed/internal/disk/vfs"
)

// A log is hollow when a compaction has punched holes into the data of its deleted blobs, because the disk had no other space for the
// copy. Those records fail their checksums. So the log can't be copied to another server until a compaction has replaced it.

// HollowBelow returns the offset in the file below which deleted blobs may lack their data, 0 if the log is not hollow.
func (v *Volume) HollowBelow() int64 { return v.hollowBelow.Load() }

// Hollow allows holes in the blobs that were deleted or replaced below an offset of a snapshot. First it makes their deletions
// durable, and the index file, so that no crash revives such a blob and no open reads it.
//
// Errors: errors.ErrUnsupported where the file system makes no holes, ErrCompacted, or the disk's.
func (l *Log) Hollow(of *Snapshot, below int64) error {
	if err := of.Stale(); err != nil {
		return err
	}
	// Beyond the end of the file this changes nothing. It shows whether the call works.
	if err := of.Punch(MaxVolumeSizeBytes, vfs.HoleBytes); err != nil {
		return errors.Join(errors.ErrUnsupported, err)
	}
	if err := errors.Join(l.Sync(), l.idx.Sync()); err != nil {
		return err
	}
	below = max(below, l.v.HollowBelow())
	err := l.v.changeMeta(func(m *meta) bool {
		m.Hollow, m.Clean = below, &cleanMark{DatBytes: l.v.SizeBytes(), IdxBytes: l.idx.Length}
		return true
	})
	if err == nil {
		l.v.hollowBelow.Store(below)
	}
	return err
}

// Punch frees a range of the snapshot's file, after Log.Hollow. The ends of the range must not be inside pages that a socket
// refers to: see vfs.Pinned.
func (s *Snapshot) Punch(offset, length int64) error {
	if f, ok := s.Dat.(vfs.Puncher); ok {
		return f.Punch(offset, length)
	}
	return errors.ErrUnsupported
}

// BeingRead returns the DataOffset of each open Blob. A download may outlast the deletion of its blob, and must not get a hole's zeros.
func (v *Volume) BeingRead() map[int64]bool {
	runtime.GC()
	v.readers.mu.Lock()
	defer v.readers.mu.Unlock()
	offsets := map[int64]bool{}
	for _, r := range v.readers.all {
		if !r.ended() {
			offsets[r.dataOffset] = true
		}
	}
	return offsets
}

// readers are the Blobs of a volume and their descriptors. A Blob has no Close, so a read has ended when the collector says so.
type readers struct {
	mu  sync.Mutex // guards all
	all []reader
}

// reader reads the data at an offset for as long as its Blob or its descriptor is reachable.
type reader struct {
	revision   uint16 // of the log that the offset belongs to
	dataOffset int64
	blob       weak.Pointer[Blob]
	file       weak.Pointer[os.File]
}

func (r reader) ended() bool { return r.blob.Value() == nil && r.file.Value() == nil }

func (rs *readers) add(r reader) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if len(rs.all) == cap(rs.all) {
		left := slices.DeleteFunc(rs.all, reader.ended)
		rs.all = append(make([]reader, 0, 2*len(left)+16), left...)
	}
	rs.all = append(rs.all, r)
}

// interrupt ends the downloads of the records from an offset on, before a truncation lets other records take their place.
// A download may already have passed its Recheck. So its descriptor is moved beyond the end of the file, where it reads nothing more.
func (rs *readers) interrupt(revision uint16, from int64) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range rs.all {
		if f := r.file.Value(); f != nil && r.revision == revision && r.dataOffset >= from {
			_, _ = f.Seek(MaxVolumeSizeBytes, io.SeekStart) // it fails if the download has ended
		}
	}
}
