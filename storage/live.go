package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/storage/index"
	"weed/storage/record"
)

// LiveNeedle is a needle that can be read, or should be.
type LiveNeedle struct {
	Needle          // without data; of one that is damaged the key alone is sure
	Offset   int64  // of its record in the log, in bytes
	DataSize int64  // as stored
	Damage   string // why it can't be read, "" if it can as far as was looked
	Lost     bool   // the damage is that too few shards can be read
}

// Live hands the needles that can be read, and whose records begin at from or behind it and below end, which is
// committed, to f in the order of the log, until f returns false. With verify their data is read from the disk and
// compared with its checksum. Appends and reads go on meanwhile: what is deleted or replaced may be among them or not.
// Errors are those of pace, which may be nil, or ErrClosed; what can't be read is not one.
func (v *Volume) Live(from, end int64, verify bool, pace Pace, f func(LiveNeedle) bool) error {
	return v.walkLive(v.content.Load(), from, end, verify, pace, func(n LiveNeedle, _ Size) bool {
		return n.Damage == "" && v.expired(&n.Needle) || f(n)
	})
}

// walkLive is Live with the expired needles, for one log, also if that is compacted meanwhile.
func (v *Volume) walkLive(c *content, from, end int64, verify bool, pace Pace, f func(LiveNeedle, Size) bool) error {
	file := c.dat
	if coded, ok := file.(*codedFile); ok {
		file = &readAhead{codedFile: coded}
	}
	cold := &record.ColdFile{File: file, Pace: pace}
	if verify {
		file = cold
	}
	scratch := record.Scratch.Get().(*[]byte)
	defer record.Scratch.Put(scratch)
	for i, m := range append([]*index.Map{c.index}, c.beyond...) {
		before := int64(i) * stretchBytes
		place := func(offset int64) uint64 {
			return uint64(min(max(offset-before, 0), MaxVolumeSizeBytes) / record.Alignment)
		}
		for key, loc := range m.ByOffset(place(from), place(end)) {
			n, err := v.lookLive(file, before, key, loc, verify, *scratch)
			switch {
			case cold.Stopped != nil:
				return cold.Stopped
			case errors.Is(err, fs.ErrClosed):
				return v.closedError(err)
			case err != nil:
				n.Damage, n.Lost = err.Error(), errors.Is(err, erasure.ErrLost)
			}
			if !f(n, Size(loc.Size)) {
				return nil
			}
		}
	}
	return nil
}

// Unlinked reports whether the log was deleted from its directory while it is open. Its blobs can then be read only until it is closed.
func (v *Volume) Unlinked() bool {
	if _, err := v.fs.Stat(v.base + ".dat"); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	// The name is also gone with the whole disk, and after the volume was closed to be moved or deleted.
	_, diskErr := v.fs.Stat(path.Join(path.Dir(v.base), LockName))
	_, closedErr := v.content.Load().dat.Size()
	return diskErr == nil && closedErr == nil
}

// CheckEnds finds out cheaply whether a part of the log is gone. It looks at the name and the length of the file, and reads the last byte
// of each data shard. It may fail for a moment during a compaction. Errors: erasure.ErrLost, *CorruptError, or the disk's.
func (v *Volume) CheckEnds() error {
	dat, committed := v.dat(), v.SizeBytes()
	size, err := dat.Size()
	if err == nil && (size < committed || v.Unlinked()) {
		return &CorruptError{Path: dat.Name(), Offset: size, Reason: "the file was truncated or deleted"}
	}
	if coded, ok := dat.(*codedFile); ok {
		for number := 0; number < coded.code.Data && err == nil; number++ {
			err = record.ReadFull(dat, make([]byte, 1), coded.code.PieceAt(number)+coded.code.Pieces[number].Bytes-1)
		}
	}
	return err
}

func (v *Volume) lookLive(file vfs.File, before int64, key blob.Key, loc index.Location, verify bool, scratch []byte) (LiveNeedle, error) {
	n := LiveNeedle{Needle: Needle{Key: key}, Offset: before + int64(loc.Offset)*record.Alignment}
	length := record.LengthOf(v.superblock.Version, Size(loc.Size))
	if verify && length <= int64(len(scratch)) {
		err := v.verifyLive(file, &n, loc, scratch[:length])
		return n, err
	}
	h, err := readHeaderOf(file, n.Offset, key, Size(loc.Size))
	if err != nil {
		return n, err
	}
	n.Cookie = h.Cookie
	l, err := record.ReadLayout(file, v.superblock.Version, n.Offset, h)
	if err != nil {
		return n, err
	}
	n.Needle, n.DataSize = l.Needle, l.DataLength
	if !verify {
		return n, nil
	}
	crc, err := record.ChecksumRange(file, l.DataOffset, l.DataLength, scratch)
	if err == nil && !record.ChecksumMatches(l.Checksum, crc) && h.Size > 0 {
		err = &CorruptError{Path: file.Name(), Offset: n.Offset, Reason: record.ErrChecksum.Error()}
	}
	return n, err
}

// verifyLive reads a record at once into b, which is as long.
func (v *Volume) verifyLive(file vfs.File, n *LiveNeedle, loc index.Location, b []byte) error {
	if err := record.ReadFull(file, b, n.Offset); err != nil {
		if vfs.IsUnreadable(err) { // the header may be in another page
			n.Cookie, _, _ = v.CookieOf(n.Key)
		}
		return err
	}
	h := record.ParseHeader(b)
	if h.Key != n.Key || h.Size != Size(loc.Size) {
		return &CorruptError{Path: file.Name(), Offset: n.Offset, Reason: record.ErrOther.Error()}
	}
	n.Cookie = h.Cookie
	var whole Needle
	if err := record.Decode(&whole, v.superblock.Version, b); err != nil {
		return &CorruptError{Path: file.Name(), Offset: n.Offset, Reason: err.Error()}
	}
	n.DataSize, whole.Data = int64(len(whole.Data)), nil
	whole.Name, whole.Mime, whole.Pairs = bytes.Clone(whole.Name), bytes.Clone(whole.Mime), bytes.Clone(whole.Pairs)
	n.Needle = whole
	return nil
}

// ChecksumLog goes on with the CRC32-C of the log, which is crc below offset or where the caller began, over the
// next length bytes, which are committed. It reads the disk and not the page cache, and returns also how many of the bytes it got
// to before pace ended it, which is no error. ErrCompacted: the log was replaced meanwhile.
func (v *Volume) ChecksumLog(offset, length int64, crc uint32, pace Pace) (sum uint32, n int64, err error) {
	file := &record.ColdFile{File: v.dat(), Pace: pace}
	scratch := record.Scratch.Get().(*[]byte)
	defer record.Scratch.Put(scratch)
	for sum = crc; n < length; {
		b := (*scratch)[:min(int64(len(*scratch)), length-n)]
		if err := record.ReadFull(file, b, offset+n); err != nil {
			if file.Stopped == nil {
				return sum, n, v.closedError(err)
			}
			break
		}
		sum = record.UpdateChecksum(sum, b)
		n += int64(len(b))
	}
	if v.dat() != file.File {
		return sum, n, fmt.Errorf("volume %d: %w", v.id, ErrCompacted)
	}
	return sum, n, nil
}
