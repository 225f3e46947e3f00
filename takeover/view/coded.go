package view

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage/index"
	"weed/storage/record"
)

var errCoded = errors.New(`the volume is erasure-coded: "weed takeover" converts it to an ordinary volume`)

// coded is an erasure-coded volume. Shards never change, so its deletions are only in the `.ecx` and `.ecj` files. The log that is
// shown has records for them at its end, and for empty blobs: a copy of it needs no other file.
type coded struct {
	log     *shown
	ecx     *entries
	version record.Version
	added   []entry // for the records at the end
}

// openCoded returns the volume's `.dat` or `.idx`.
func (f FS) openCoded(base, ext string) (vfs.File, error) {
	info, err := f.Info(base)
	if err != nil {
		return nil, err
	}
	s, err := f.openShards(base, info)
	if err != nil {
		return nil, err
	}
	c := coded{log: &shown{Closer: s, name: base + ".dat", headBytes: s.bytes * s.data, head: func(p []byte, offset int64) error {
		err := s.read(p, offset)
		if offset <= 1 && offset+int64(len(p)) > 1 {
			p[1-offset] = 0 // the placement: the other copies were deleted when it was encoded
		}
		return err
	}}}
	if c.ecx, err = openEntries(f.FS, f.everywhere(base, ".ecx")[0], c.log, info); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	deleted, err := f.Journal(base)
	if err == nil {
		err = c.complete(deleted, info.DatFileSize)
	}
	switch {
	case err != nil:
		return nil, errors.Join(err, s.Close(), c.ecx.Close())
	case ext == ".dat":
		return c.log, c.ecx.Close()
	}
	return c.ecx.file(base+ext, c.log.headBytes+int64(len(c.log.tail)) > record.MaxVolumeSizeBytes, c.added), s.Close()
}

// Journal returns the keys of all `.ecj` files, in order. Each server has its own.
func (f FS) Journal(base string) (keys []blob.Key, err error) {
	for _, name := range f.everywhere(base, ".ecj") {
		file, err := f.FS.OpenFile(name, os.O_RDONLY, 0)
		if err != nil {
			return nil, err
		}
		var b [8]byte
		for in := bufio.NewReader(io.NewSectionReader(file, 0, 1<<62)); err == nil; {
			if _, err = io.ReadFull(in, b[:]); err == nil {
				keys = append(keys, blob.Key(binary.BigEndian.Uint64(b[:])))
			}
		}
		if _ = file.Close(); err != io.EOF && err != io.ErrUnexpectedEOF {
			return nil, err
		}
	}
	slices.Sort(keys)
	return keys, nil
}

// complete finds the end of the log, and adds the records. datBytes is 0 if it is not known.
func (c *coded) complete(deleted []blob.Key, datBytes int64) error {
	super, err := record.ReadSuperblock(c.log)
	if err != nil {
		return err
	}
	c.version = super.Version
	var last entry
	err = c.ecx.each(0, c.ecx.count(), func(e entry) {
		if e.offset > last.offset {
			last = e
		}
		if _, gone := slices.BinarySearch(deleted, e.key); gone {
			e.size = -1
		}
		if e.size <= 0 && e.offset != 0 {
			c.added = append(c.added, e)
		}
	})
	if err != nil {
		return err
	}
	if datBytes <= 0 {
		datBytes, err = c.findEnd(max(last.offset, super.Length()))
	}
	if _, ok := last.header(c.log); err != nil || datBytes > c.log.headBytes || datBytes <= last.offset || !ok && last.offset != 0 {
		return errors.Join(fmt.Errorf("the shards do not fit %s", c.ecx.Name()), err)
	}
	for i := range c.added {
		if err := c.addRecord(&c.added[i], datBytes); err != nil {
			return err
		}
	}
	c.log.headBytes = datBytes
	return nil
}

// findEnd goes from a record to where the zeros begin.
func (c *coded) findEnd(at int64) (int64, error) {
	for s := record.NewScanner(c.log, c.version, c.log.headBytes); ; {
		r, verdict, err := s.Check(at)
		if err != nil || verdict != record.Good {
			return at, err
		}
		at += r.Length
	}
}

// addRecord adds a tombstone or an empty blob, and has the entry point at it.
func (c *coded) addRecord(e *entry, datBytes int64) error {
	h, ok := e.header(c.log)
	l, err := record.ReadLayout(c.log, c.version, e.offset, h)
	if (!ok || err != nil) && e.size == 0 { // a deletion counts even if its blob is damaged
		return errors.Join(fmt.Errorf("the shards do not fit %s at key %x", c.ecx.Name(), uint64(e.key)), err)
	}
	at := len(c.log.tail)
	c.log.tail = record.AppendBare(c.log.tail, c.version, e.key, h.Cookie, l.AppendAtNs, e.size < 0)
	if e.offset = datBytes + int64(at); e.size == 0 {
		e.size = int32(record.ParseHeader(c.log.tail[at:]).Size)
	}
	return nil
}

// CheckEcx returns an error if the index of an erasure-coded volume has lost its end. It is sorted, so the log has blobs then whose
// keys are above all of its own.
func (f FS) CheckEcx(base string) error {
	log, err := f.openCoded(base, ".dat")
	if err != nil {
		return err
	}
	defer log.Close()
	info, _ := f.Info(base) // it was read just now
	ecx, err := openEntries(f.FS, f.everywhere(base, ".ecx")[0], log, info)
	if err != nil {
		return err
	}
	defer ecx.Close()
	var highest blob.Key
	super, err := record.ReadSuperblock(log)
	err = errors.Join(err, ecx.each(0, ecx.count(), func(e entry) { highest = max(highest, e.key) }))
	end, _ := log.Size()
	above := index.New()
	for at := super.Length(); at < end && err == nil; {
		var b [record.HeaderSize]byte
		err = record.ReadFull(log, b[:], at)
		h := record.ParseHeader(b[:])
		if h.Key > highest && h.Size > 0 {
			above.Put(h.Key, index.Location{Offset: 1})
		} else {
			above.Delete(h.Key)
		}
		at += record.LengthOf(super.Version, max(h.Size, 0))
	}
	if err == nil && above.Len() > 0 {
		err = fmt.Errorf("%s lacks %d blobs that the shards have: take that file from another server", ecx.Name(), above.Len())
	}
	return err
}
