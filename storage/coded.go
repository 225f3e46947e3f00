package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/storage/idxfile"
	"weed/storage/record"
)

// Coding is what a coded copy has in the place of the compacted part of its log. All that reads or appends to the log works as on a
// plain copy, and a compaction gives a plain copy again.
type Coding struct {
	v    *Volume
	file *codedFile
}

// Coding returns false for a plain copy.
func (v *Volume) Coding() (Coding, bool) {
	file, ok := v.dat().(*codedFile)
	return Coding{v, file}, ok
}

// Code returns how the log was cut.
func (c Coding) Code() *erasure.Code { return c.file.code }

// Holders returns the servers that have the shards, by shard number. The caller must not change them.
func (c Coding) Holders() []string { return c.file.shards.Load().Holders }

// SetHolders replaces the Holders, durably.
func (c Coding) SetHolders(holders []string) error {
	if err := c.v.keepHolders(holders); err != nil {
		return err
	}
	c.v.connect(c.file, holders)
	return nil
}

// Head returns the beginning of the copy's file, from which Store.Seed makes another copy.
func (c Coding) Head() *io.SectionReader {
	return io.NewSectionReader(c.file.File, 0, HeadBytes(c.file.code))
}

func (v *Volume) keepHolders(holders []string) error {
	return v.changeMeta(func(m *meta) bool {
		before := m.Holders
		m.Holders = holders
		return !slices.Equal(before, holders)
	})
}

// connect lets a coded log read its shards.
func (v *Volume) connect(f *codedFile, holders []string) {
	network := v.cfg.Shards
	if network == nil {
		network = erasure.Directory{FS: v.fs, Path: path.Dir(v.base)}
	}
	f.shards.Store(&erasure.Reader{Code: f.code, Holders: holders, Network: network})
}

// Shard makes a new Successor a coded copy, in the place of all Writes and Adds up to the Floor. entries yields the index entries of
// the code's records, in order.
func (s *Successor) Shard(code *erasure.Code, holders []string, entries func(each func(idxfile.Entry)) error) error {
	superblock := make([]byte, s.end)
	if code.Begin != s.end {
		return fmt.Errorf("%w: the superblock has %d bytes, not %d", ErrCopiesDiffer, s.end, code.Begin)
	}
	if err := errors.Join(record.ReadFull(s.idx.Dat, superblock, 0), s.v.keepHolders(holders)); err != nil {
		return err
	}
	f := &codedFile{File: s.idx.Dat, code: code}
	s.v.connect(f, holders)
	s.idx.Dat, s.end = f, code.End()
	return f.writeHead(superblock, func(each func(idxfile.Entry)) error {
		return entries(func(e idxfile.Entry) {
			s.Add(e)
			each(e)
		})
	})
}

// Seed is what takes the place of a copy that is about to join the group of a coded volume.
type Seed struct {
	Code    *erasure.Code // nil for an empty copy
	Head    io.Reader     // Coding.Head of another copy
	Holders []string
	Kept    json.RawMessage // see Log.Save
}

// Sow writes the files of a seed beside those of a volume, and checks them. Store.Seed then brings them into its place.
func (v *Volume) Sow(seed Seed) (err error) {
	f := v.files().Partial()
	if err := f.Remove(); err != nil {
		return err
	}
	m := meta{Replication: seed.Kept, Elsewhere: true, Synced: v.cfg.Sync == SyncAlways}
	var made *Volume
	if seed.Code == nil {
		super := Superblock{Version: CurrentVersion, Placement: v.Placement(), TTL: v.TTL()}
		made, err = f.create(super.AppendBinary(nil), m, v.cfg)
	} else {
		m.Origin, m.Holders = Origin(seed.Code.Origin).kept(), seed.Holders
		if err = errors.Join(m.write(f.FS, f.Base()+".meta"), f.writeHead(seed)); err == nil {
			made, err = f.Open(v.cfg)
		}
	}
	if err == nil {
		err = errors.Join(made.Unwritable(), made.Close())
	}
	if err != nil {
		return errors.Join(record.DiskError(err), f.Remove())
	}
	return nil
}

func (f Files) writeHead(seed Seed) error {
	dat, err := f.FS.OpenFile(f.Base()+".dat", os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o640)
	if err != nil {
		return err
	}
	_, err = io.CopyBuffer(io.NewOffsetWriter(dat, 0), io.LimitReader(seed.Head, HeadBytes(seed.Code)), make([]byte, erasure.ChunkBytes))
	return errors.Join(err, dat.Sync(), dat.Close())
}

// Seed is Reopen with the files that Volume.Sow has written. A crash leaves the old copy or the new one.
func (s *Store) Seed(id blob.VolumeID) (*Volume, error) {
	return s.reopen(id, func(*Volume) bool { return true }, func(old *Volume) (*Volume, error) {
		if err := old.files().Swap(); err != nil {
			return nil, err
		}
		return old.files().Open(s.cfg)
	})
}

// restoreEntries adds the entries of a coded copy's head that the index file lacks. It returns where the scan of the log goes on.
func (r *recovery) restoreEntries(from int64) (int64, error) {
	f, coded := r.v.dat().(*codedFile)
	if !coded {
		return from, nil
	}
	r.lastNs = max(r.lastNs, uint64(f.code.Modified)*1e9)
	if from >= f.code.End() {
		return from, nil
	}
	// The first pass keeps damaged rows out of the index file, where they would get valid seals.
	if err := f.entries(r.v.superblock.Version, func(idxfile.Entry) {}); err != nil {
		return from, err
	}
	return f.code.End(), f.entries(r.v.superblock.Version, func(e idxfile.Entry) {
		if e.At() >= from {
			r.v.content.Load().apply(e)
			r.idx.Add(e)
		}
	})
}

// cookieOf is Volume.CookieOf for a scan that has met a cookie of 0. The cookie of a blob in shards can't be read yet. It counts as
// another one, because a header that was half written is far more likely than a real cookie of 0.
func (r *recovery) cookieOf(key blob.Key) (blob.Cookie, bool, error) {
	if offset, live := r.v.OffsetOf(key); live && offset < shardedEnd(r.v.dat()) {
		return 1, true, nil
	}
	return r.v.CookieOf(key)
}
