package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"weed/internal/blob"
	"weed/storage/index"
	"weed/storage/record"
)

// Each server of SeaweedFS writes its own log, so two copies of a volume differ in bytes, and after an outage in blobs. Before one is
// replaced by the other, the other takes what is newer in it.

// misdatedFrom is how far in the future the time of a record must be to count as wrong. Good clocks differ by less.
const misdatedFrom = time.Hour

// Latest is a record that says how a key stands: its live needle, or a tombstone of a key that is not live.
type Latest struct {
	Key            blob.Key
	Cookie         blob.Cookie
	Offset, Length int64
	AppendAtNs     uint64
	Sum            uint32 // of what a reader gets
	Deleted        bool
}

// OtherCopy is the same volume on another server.
type OtherCopy interface {
	// Latest returns the next results of Volume.Latest, none at the end.
	Latest(from int64) ([]Latest, error)
	// ReaderAt reads its log.
	io.ReaderAt
}

// Latest hands such records to each, in the order of the log from the record at an offset on, until each returns false. It reads
// no data.
func (v *Volume) Latest(from int64, each func(Latest) bool) error {
	c := v.content.Load()
	for at, end := max(from, v.superblock.Length()), v.SizeBytes(); at < end; {
		l, err := v.latestAt(c, at)
		offset, _, live := c.find(l.Key)
		// A lost record has no fields to read. That does not matter once its blob is deleted or replaced.
		if err != nil && (!errors.Is(err, ErrCorrupt) || l.Length == 0 || live && offset == at || !v.isMarkedAt(c, at)) {
			return err
		}
		l.Deleted = !live && l.Deleted
		if (l.Deleted || live && offset == at) && !each(l) {
			return nil
		}
		at += l.Length
	}
	return nil
}

func (v *Volume) isMarkedAt(c *content, at int64) bool {
	var b [record.MarkSize]byte
	return record.ReadFull(c.dat, b[:], at) == nil && record.IsMarked(v.superblock.Version, b[:])
}

// latestAt describes the record at an offset. It takes one of size 0 for a tombstone.
func (v *Volume) latestAt(c *content, at int64) (Latest, error) {
	h, err := record.ReadHeader(c.dat, at)
	if err != nil {
		return Latest{}, v.closedError(err)
	}
	l, err := record.ReadLayout(c.dat, v.superblock.Version, at, h)
	return Latest{Key: h.Key, Cookie: h.Cookie, Offset: at, Length: record.LengthOf(v.superblock.Version, h.Size), AppendAtNs: l.AppendAtNs,
		Sum: record.UpdateChecksum(l.Checksum, bytes.Join([][]byte{l.Name, l.Mime, l.Pairs}, []byte{0})), Deleted: h.Size == 0}, v.closedError(err)
}

// OneCopyExtension ends the name of the file that lists blobs which one copy had, and of which the other had not even a deletion.
const OneCopyExtension = ".onecopy"

// Merge adds the records of another copy that are newer than the volume's, deletions too. It returns how many blobs it has listed
// as those of one copy: the other's, and when there is nothing to add any more, the volume's own. progress grows while it works.
func (a *Additions) Merge(ctx context.Context, other OtherCopy, progress *atomic.Int64) (listed int, err error) {
	seen := index.New()
	err = a.takeNewer(ctx, other, 0, 0, progress, func(theirs *Latest, known bool) error {
		if seen.Put(theirs.Key, index.Location{Offset: 1}); known || theirs.Deleted {
			return nil
		}
		return a.list(theirs)
	})
	if err == nil && a.Records == 0 {
		err = a.eachOwn(ctx, 0, progress, func(l Latest) error {
			if _, both := seen.Get(l.Key); both || l.Deleted {
				return nil
			}
			return a.list(&l)
		})
	}
	return a.listed, err
}

// MergeFrom is Merge for a copy whose log was the volume's log up to a point. That point is at the offset theirs in the other file, and at
// the offset own in the volume's file. MergeFrom lists nothing.
func (a *Additions) MergeFrom(ctx context.Context, other OtherCopy, theirs, own int64, progress *atomic.Int64) error {
	return a.takeNewer(ctx, other, theirs, own, progress, func(*Latest, bool) error { return nil })
}

func (a *Additions) eachOwn(ctx context.Context, from int64, progress *atomic.Int64, each func(Latest) error) (err error) {
	walkErr := a.v.Latest(from, func(l Latest) bool {
		progress.Add(1)
		err = errors.Join(ctx.Err(), each(l))
		return err == nil
	})
	return errors.Join(walkErr, err)
}

// takeNewer adds the newer records of another copy. It passes each record of that copy to met, and says whether the volume knows the key.
func (a *Additions) takeNewer(ctx context.Context, other OtherCopy, from, own int64, progress *atomic.Int64, met func(*Latest, bool) error) error {
	if v := a.v; v.superblock.Version != Version3 {
		return fmt.Errorf("volume %d is of version %d, whose records have no times: keep one copy", v.id, v.superblock.Version)
	}
	tombstones := index.New()
	err := a.eachOwn(ctx, own, progress, func(l Latest) error {
		if l.Deleted {
			tombstones.Put(l.Key, index.Location{Offset: uint32(l.Offset / record.Alignment)})
		}
		return nil
	})
	for more := true; more && err == nil; {
		var page []Latest
		page, err = other.Latest(from)
		more = len(page) > 0
		for i := 0; i < len(page) && err == nil; i++ {
			progress.Add(1)
			from = page[i].Offset + page[i].Length
			err = a.takeIfNewer(&page[i], other, own, tombstones, met)
		}
	}
	return err
}

func (a *Additions) takeIfNewer(theirs *Latest, other OtherCopy, own int64, tombstones *index.Map, met func(*Latest, bool) error) error {
	at, _, live := a.content.find(theirs.Key)
	loc, deleted := tombstones.Get(theirs.Key)
	if !live {
		at = int64(loc.Offset) * record.Alignment
	}
	var ours Latest
	err := met(theirs, live || deleted)
	if err == nil && (live || deleted) {
		ours, err = a.v.latestAt(a.content, at)
	}
	same := !live && deleted && theirs.Deleted || live && !theirs.Deleted && ours.Cookie == theirs.Cookie && ours.Sum == theirs.Sum
	if err != nil || same || ours.AppendAtNs >= theirs.AppendAtNs {
		return err
	}
	// Both logs have changed the blob since they have parted, and a time of the future says nothing about the order. The volume has gone on
	// after the other copy had left, so its own change stays.
	if own > 0 && at >= own && time.Unix(0, int64(theirs.AppendAtNs)).Sub(a.v.cfg.Now()) > misdatedFrom {
		return nil
	}
	if theirs.Length == record.LengthOf(Version3, 0) {
		return a.addBare(theirs)
	}
	return a.add(io.NewSectionReader(other, theirs.Offset, theirs.Length))
}

// list adds a blob to the file of OneCopyExtension.
func (a *Additions) list(l *Latest) error {
	f, err := a.v.fs.OpenFile(a.v.base+OneCopyExtension, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	end, err := f.Size()
	if err == nil {
		_, err = f.WriteAt(fmt.Appendln(nil, blob.FileID{Volume: a.v.id, Key: l.Key, Cookie: l.Cookie}), end)
	}
	a.listed++
	return errors.Join(err, f.Close())
}
