package storage

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"path"

	"weed/internal/blob"
	"weed/storage/index"
	"weed/storage/record"
)

// A log has lost its end if it is shorter than what is known to have been durable. What is left of it is good but outdated: it has
// blobs that were replaced or deleted in the part that is gone.

// LostEnd reports whether the log had lost its end when it was opened. The volume is damaged then.
func (v *Volume) LostEnd() bool { return v.lost != nil }

// absent returns the error for a key that is not in the index.
func (v *Volume) absent(key blob.Key) error {
	if v.lost != nil {
		if loc, ok := v.lost.Get(key); ok {
			return &CorruptError{Path: v.base + ".dat", Offset: int64(loc.Offset) * record.Alignment, Reason: "the file has lost its end, with this needle"}
		}
	}
	return ErrNotFound
}

// noteLostEnd takes the keys out of the index whose latest records are gone. The index file lists them after what was loaded.
func (r *recovery) noteLostEnd(load idxLoad, datLength int64) error {
	v, lost := r.v, index.New()
	if datLength < r.durable {
		v.lost = lost
	}
	if !r.lost || !load.beyond {
		return nil
	}
	entries := bufio.NewReaderSize(io.NewSectionReader(r.idx, load.goodBytes, unknownLength-load.goodBytes), idxFlushBytes)
	var b [idxEntrySize]byte
	for at := load.logEnd; ; {
		if _, err := io.ReadFull(entries, b[:]); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("read %s: %w", r.idx.Name(), err)
		}
		// Where the chain breaks, or the log has a good record after all, it is the entry that is damaged.
		e := parseIdxEntry(b[:])
		if int64(e.offset)*record.Alignment != at || at < r.goodEnd {
			return nil
		}
		at += record.LengthOf(v.superblock.Version, e.bodySize())
		v.lost = lost
		if _, ok := v.index().Get(e.key); ok {
			v.outdated++
		}
		v.apply(e) // so that the key counts as one that was given out
		v.index().Delete(e.key)
		if e.deleted() {
			lost.Delete(e.key)
		} else {
			lost.Put(e.key, index.Location{Offset: e.offset, Size: uint32(e.size)})
		}
	}
}

// asideSuffix ends the names of the files that SetAside keeps.
const asideSuffix = ".damaged"

// SetAside is Reopen for a volume that has LostEnd, or is Foreign: an empty one takes its place, to be filled from another copy. The old files
// stay under other names until DropAside, since that copy may fail before it is done.
func (s *Store) SetAside(id blob.VolumeID) (*Volume, error) {
	return s.reopen(id, func(v *Volume) bool { return v.LostEnd() || v.foreign }, func(old *Volume, dir string) (*Volume, error) {
		// The log goes first, durably. Without its other files it would pass for a whole one.
		for _, ext := range []string{".dat", ".idx", ".sum", ".meta"} {
			if err := ignoreMissing(s.fs.Rename(old.base+ext, old.base+ext+asideSuffix)); err != nil {
				return nil, err
			}
			if err := s.fs.SyncDir(dir); err != nil {
				return nil, err
			}
		}
		return createVolume(s.fs, dir, id, old.collection, Superblock{Version: CurrentVersion, Placement: old.Placement(), TTL: old.TTL()}, s.cfg)
	})
}

// HasAside reports whether files are left that SetAside has kept.
func (v *Volume) HasAside() bool { return v.aside.Load() }

// DropAside removes those files.
func (v *Volume) DropAside() error {
	if !v.HasAside() {
		return nil
	}
	for _, ext := range []string{".meta", ".sum", ".idx", ".dat"} { // the log last: it is what a start looks for
		if err := ignoreMissing(v.fs.Remove(v.base + ext + asideSuffix)); err != nil {
			return err
		}
	}
	v.aside.Store(false)
	return v.fs.SyncDir(path.Dir(v.base))
}
