package storage

import (
	"errors"
	"fmt"
	"io"
	"os"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// Additions are records that a volume takes from an orphan replica, or that a volume of SeaweedFS needs before it is copied. They keep
// their times, and go into a volume that is full or marked read-only, so no writer appends them: they are gathered in a file, and
// Store.Extend appends them while the volume is closed.
type Additions struct {
	Records int

	v       *Volume
	content *content // that they were chosen for
	since   int64    // its length then
	file    vfs.File
	bytes   int64
	listed  int
}

const additionsExtension = ".add.tmp"

// HasBareBlobs reports whether the volume has empty blobs as SeaweedFS writes them. Only the index file tells those from
// tombstones, so a copy of the log would lose them.
func (v *Volume) HasBareBlobs() bool {
	v.bareOnce.Do(func() {
		if !v.foreign || v.superblock.Version == Version1 { // which has no other form for them
			return
		}
		for _, loc := range v.index().All() {
			v.bare = v.bare || loc.Size == 0
		}
	})
	return v.bare
}

// NewAdditions begins with a record in our form for each bare blob. A volume has one at a time; the caller closes it.
func (v *Volume) NewAdditions() (*Additions, error) {
	if err := v.Unwritable(); err != nil {
		return nil, fmt.Errorf("volume %d: %w", v.id, err)
	}
	file, err := v.fs.OpenFile(v.base+additionsExtension, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o640)
	if err != nil {
		return nil, err
	}
	a := &Additions{v: v, content: v.content.Load(), since: v.SizeBytes(), file: file}
	for _, loc := range a.content.index.All() {
		if loc.Size != 0 {
			continue
		}
		l, err := v.latestAt(a.content, int64(loc.Offset)*record.Alignment)
		if l.Deleted = false; err == nil {
			err = a.addBare(&l)
		}
		if err != nil {
			return nil, errors.Join(err, a.Close())
		}
	}
	return a, nil
}

// addBare adds a tombstone or an empty blob.
func (a *Additions) addBare(l *Latest) error {
	n, err := a.file.WriteAt(record.AppendBare(nil, a.v.superblock.Version, l.Key, l.Cookie, l.AppendAtNs, l.Deleted), a.bytes)
	a.Records, a.bytes = a.Records+1, a.bytes+int64(n)
	return err
}

// add adds a record as it is, if it is a good one.
func (a *Additions) add(r *io.SectionReader) error {
	if _, err := io.CopyBuffer(io.NewOffsetWriter(a.file, a.bytes), r, make([]byte, min(r.Size(), record.WindowSize))); err != nil {
		return err
	}
	s := record.Scanner{File: a.file, Version: Version3, End: a.bytes + r.Size(), Window: make([]byte, min(r.Size(), record.WindowSize))}
	got, verdict, err := s.Check(a.bytes)
	if err == nil && (verdict != record.Good || got.Length != r.Size()) {
		err = fmt.Errorf("the other copy's needle of key %x: %w", uint64(got.Key), ErrCorrupt)
	}
	if err == nil { // a time that ends in a zero byte can look half written: see record.BatchNumber
		_, err = a.file.WriteAt([]byte{byte(got.AppendAtNs) | 1}, a.bytes+record.HeaderSize+int64(got.Size)+record.TrailerLength(Version3)-1)
	}
	a.Records, a.bytes = a.Records+1, s.End
	return err
}

// Close removes the file.
func (a *Additions) Close() error {
	return errors.Join(a.file.Close(), ignoreMissing(a.v.fs.Remove(a.file.Name())))
}

// Volume returns the volume that they are for.
func (a *Additions) Volume() *Volume { return a.v }

// Extend is Reopen with additions, all or none of them. leads says whether this server may append. The volume is returned if it
// is open again, also with an error.
func (s *Store) Extend(a *Additions, leads bool) (*Volume, error) {
	failure := ErrWait
	v, err := s.reopen(a.v.id, func(v *Volume) bool { return v == a.v }, func(old *Volume) (*Volume, error) {
		if old.closeErr == nil && old.content.Load() == a.content && old.meta.Clean != nil && leads {
			failure = a.appendToClosed()
		}
		return old.files().Open(s.cfg)
	})
	return v, errors.Join(err, failure)
}

func (a *Additions) appendToClosed() (err error) {
	v, m := a.v, a.v.meta
	dat, err := v.fs.OpenFile(v.base+".dat", os.O_RDWR, 0)
	if err == nil {
		dat, err = asLog(dat)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dat.Close()) }()
	end, err := dat.Size()
	switch {
	case err != nil:
		return err
	case end != m.Clean.DatBytes: // a write is not settled
		return ErrWait
	case end+a.bytes > MaxVolumeSizeBytes:
		return fmt.Errorf("volume %d would grow beyond 32 GiB: %w", v.id, ErrFull)
	}
	written := map[blob.Key]bool{} // by clients since the additions were chosen: that is newer
	err = v.eachRecord(dat, a.since, end, func(l *Latest) error {
		written[l.Key] = true
		return nil
	})
	if m.Extending = true; err == nil {
		err = m.write(v.fs, v.base+".meta")
	}
	if err != nil {
		return err
	}
	err = v.eachRecord(a.file, 0, a.bytes, func(l *Latest) error {
		if written[l.Key] {
			return nil
		}
		n, err := io.Copy(io.NewOffsetWriter(dat, end), io.NewSectionReader(a.file, l.Offset, l.Length))
		end += n
		return err
	})
	if err = errors.Join(err, dat.Sync()); err != nil {
		return err
	}
	m.Extending = false
	return m.write(v.fs, v.base+".meta")
}

func (v *Volume) eachRecord(f vfs.File, at, end int64, each func(*Latest) error) (err error) {
	for c := (&content{dat: f}); at < end && err == nil; {
		var l Latest
		if l, err = v.latestAt(c, at); err == nil {
			err = each(&l)
		}
		at += l.Length
	}
	return err
}

// dropExtension takes back what an Extend has appended that did not come to its end, and returns the length of the log.
func (r *recovery) dropExtension(datLength int64) (int64, error) {
	v := r.v
	if !v.meta.Extending || datLength < r.durable || r.durable == 0 {
		return datLength, nil
	}
	if v.meta.Extending = false; v.ReadOnly()&CauseFiles != 0 {
		return r.durable, nil
	}
	if err := errors.Join(v.dat().Truncate(r.durable), v.dat().Sync()); err != nil {
		return 0, err
	}
	return r.durable, v.meta.write(v.fs, v.base+".meta")
}
