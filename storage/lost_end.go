package storage

import (
	"fmt"
	"os"
	"path"
	"slices"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage/index"
	"weed/storage/record"
)

// A log has lost its end if it is shorter than what is known to have been durable. What is left of it is good but outdated: it has
// blobs that were replaced or deleted in the part that is gone.

// LostEnd reports whether the log had lost its end when it was opened. The volume is damaged then.
func (v *Volume) LostEnd() bool { return v.lost != nil }

// Outdated returns how many blobs in the log were replaced or deleted in the end that it has lost.
func (v *Volume) Outdated() int { return v.outdated }

// absent returns the error for a key that is not in the index.
func (v *Volume) absent(key blob.Key) error {
	if v.lost != nil {
		if loc, ok := v.lost.Get(key); ok {
			return &CorruptError{Path: v.base + ".dat", Offset: int64(loc.Offset) * record.Alignment, Reason: "the file has lost its end, with this needle"}
		}
	}
	if offset, ok := v.FirstUnknownWrite(); ok {
		return &CorruptError{Path: v.base + ".dat", Offset: offset, Reason: "the writes there are unknown, and this blob may be among them"}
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
	rows := load.rows // at the first one that was not loaded
	for at, more := load.logEnd, true; more; more = rows.Next() {
		// Where the chain breaks, or the log has a good record after all, it is the entry that is damaged.
		e := rows.Row.Entry
		if e.At() != at || at < r.goodEnd {
			break
		}
		at, v.lost = e.End(v.superblock.Version), lost
		if _, ok := v.index().Get(e.Key); ok {
			v.outdated++
		}
		v.content.Load().apply(e) // so that the key counts as one that was given out
		v.index().Delete(e.Key)
		lost.Put(e.Key, e.Location())
	}
	return rows.Err
}

// asideSuffix ends the names of the files that SetAside keeps.
const asideSuffix = ".damaged"

// asideSuffixes returns the suffixes of the copies of a volume that were set aside, the oldest first, and the suffix for the next copy.
// No copy replaces an earlier copy: a copy that fails while it is being filled has less than the copy before it.
func (f Files) asideSuffixes() (used []string, next string, _ error) {
	for next = asideSuffix; ; next = fmt.Sprintf(".%d%s", len(used)+1, asideSuffix) {
		if _, err := f.FS.Stat(f.Base() + ".dat" + next); err != nil {
			return used, next, ignoreMissing(err)
		}
		used = append(used, next)
	}
}

// SetAside is Reopen for a volume that is DamagedWhenOpened or Foreign: an empty one takes its place, to be filled from another copy. The old files
// stay under other names until DropAside, since that copy may fail before it is done.
func (s *Store) SetAside(id blob.VolumeID) (*Volume, error) {
	return s.reopen(id, func(v *Volume) bool { return v.LostEnd() || v.DamagedWhenOpened() || v.foreign }, func(old *Volume) (*Volume, error) {
		_, suffix, err := old.files().asideSuffixes()
		if err != nil {
			return nil, err
		}
		// The log goes first, durably. Without its other files it would pass for a whole one.
		for _, ext := range []string{".dat", ".idx", ".crc", ".sum", ".meta"} {
			if err := ignoreMissing(old.fs.Rename(old.base+ext, old.base+ext+suffix)); err != nil {
				return nil, err
			}
			if err := old.fs.SyncDir(path.Dir(old.base)); err != nil {
				return nil, err
			}
		}
		super := Superblock{Version: CurrentVersion, Placement: old.Placement(), TTL: old.TTL()}
		return old.files().create(super.AppendBinary(nil), meta{}, s.cfg)
	})
}

// HasAside reports whether files are left that SetAside has kept.
func (v *Volume) HasAside() bool { return v.aside.Load() }

// OpenAside opens the first log that SetAside has kept, for reading.
//
// Deprecated: use OpenAsides.
func (v *Volume) OpenAside() (vfs.File, error) {
	return v.fs.OpenFile(v.base+".dat"+asideSuffix, os.O_RDONLY, 0)
}

// OpenAsides opens all logs that SetAside has kept, as far as they can be read.
func (v *Volume) OpenAsides() (logs []vfs.File) {
	suffixes, _, _ := v.files().asideSuffixes() // those before a failure are still of use
	for _, suffix := range suffixes {
		if log, err := v.fs.OpenFile(v.base+".dat"+suffix, os.O_RDONLY, 0); err == nil {
			logs = append(logs, log)
		}
	}
	return logs
}

// DropAside removes those files.
func (v *Volume) DropAside() error {
	if !v.HasAside() {
		return nil
	}
	suffixes, _, err := v.files().asideSuffixes()
	if err != nil {
		return err
	}
	for _, suffix := range slices.Backward(suffixes) { // the first log last: it is what a start looks for
		for _, ext := range []string{".meta", ".crc", ".sum", ".idx", ".dat"} {
			if err := ignoreMissing(v.fs.Remove(v.base + ext + suffix)); err != nil {
				return err
			}
		}
		if err := v.fs.SyncDir(path.Dir(v.base)); err != nil {
			return err
		}
	}
	v.aside.Store(false)
	return nil
}
