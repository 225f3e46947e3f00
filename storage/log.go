package storage

import (
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage/idxfile"
	"weed/storage/record"
)

// Log is the end of a volume's log, for the one that writes to it. It is passive: each method does its work
// on the goroutine of its caller, and nothing here decides when to append or when an append is committed.
//
//	Append | Write    bytes are at the end of the file, and no reader sees them
//	Sync              they are durable
//	Publish           readers find them
//	Truncate          or they are gone
//
// Only one goroutine at a time may use it, Sync apart. Offsets are log offsets, which no compaction changes: see Origin.
type Log struct {
	v        *Volume
	idx      *idxfile.Writer
	gaps     bool        // idx lacks records that were damaged when the volume was opened
	idxFails bool        // the last Flush has failed, and that was logged
	dirty    atomic.Bool // the file was changed since the last sync

	syncMu  sync.Mutex // guards syncErr; one sync at a time, so that a failure is not taken for another's
	syncErr error      // of the first sync that failed

	// Lengths are those of the file here.
	end    int64  // with what is not published
	whole  int64  // end of the last whole record: another copy's bytes may end inside of one
	lastNs uint64 // timestamp of the last record
	uncut  bool   // bytes of a failed append are still in the file after end

	extents extents
	running record.Running // of the record that begins at whole, if another copy has sent a part of it
	pending pending        // whole records that are not published

	// Memory of Append.
	buf      []byte
	inBatch  map[blob.Key]*Change // the latest accepted change of a key
	accepted []*Change
}

// Log returns the end of the volume's log, for its only writer.
func (v *Volume) Log() *Log { return v.log }

// Append checks each change of a batch against the state that the ones before it leave, and writes those that are
// possible at the end of the log with as few system calls as can be. The others have an Err; noPuts, if it is not nil, is
// that of all puts. Nothing of it is durable or visible yet.
//
// After an error, which is the disk's, nothing was appended, and the changes that would have been have that as their Err.
// The volume is read-only then.
func (l *Log) Append(batch []*Change, noPuts error) error {
	err := l.cut()
	end := l.end
	if err == nil {
		end = l.accept(batch, noPuts)
		if slices.ContainsFunc(l.accepted, func(c *Change) bool { return !c.Delete && !c.isRepair }) {
			l.extents.grow(l.v, l.v.dat(), end)
		}
		if slices.ContainsFunc(l.accepted, func(c *Change) bool { return !c.Delete }) {
			err = l.retryAppend(l.write)
		} else {
			err = l.retryAppend(func() error { return l.v.writeTombstones(l.write) })
		}
	}
	if err != nil {
		err = l.fail(batch, err)
	} else {
		l.pending.add(l.accepted)
		l.end, l.whole = end, end
	}
	clear(l.accepted)
	l.accepted = l.accepted[:0]
	return err
}

// Publish lets readers find what lies below an offset, as far as records are whole there.
func (l *Log) Publish(to int64) {
	v, c, entries := l.v, l.v.content.Load(), l.pending.entries
	to -= c.origin.Skipped
	n := 0
	for n < len(entries) && entries[n].end <= to {
		c.apply(entries[n].Entry)
		l.idx.Add(entries[n].Entry)
		n++
	}
	if n == 0 {
		return
	}
	// A volume expires as a whole by this time. So it never falls, and is never before the time of a record, whichever clock has stamped that.
	v.stats.modifiedAtUnix.Store(max(v.stats.modifiedAtUnix.Load(), v.cfg.Now().Unix(), int64(l.lastNs/1e9)))
	full := v.readOnly.isLogFull()
	v.setLength(entries[n-1].end)
	if !full { // else it is not this that has filled it
		v.readOnly.noteFilled(v.cfg.Now)
	}
	l.pending.published(n) // last: a reader that waits for it looks the key up after that
}

// Sync makes durable what was written before the call. Once it has failed it never succeeds again: the kernel drops the
// bytes that it could not write, and the next sync knows nothing of them.
func (l *Log) Sync() error {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	if l.syncErr == nil && l.dirty.Swap(false) {
		if err := l.v.dat().Sync(); err != nil {
			return l.syncFailed(err)
		}
	}
	return l.syncErr
}

// WriteBack returns when the disk has taken a range of the log, so that the next Sync is short. Like Sync it may be called concurrently.
// The kernel reports a failed write only once, so the next Sync returns that error.
func (l *Log) WriteBack(offset, length int64) {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	c := l.v.content.Load()
	if f, ok := c.dat.(vfs.WriteBacker); ok && l.syncErr == nil && l.dirty.Load() {
		if err := f.WriteBack(max(offset-c.origin.Skipped, 0), length); err != nil {
			_ = l.syncFailed(err)
		}
	}
}

// Flush writes what the index file lacks of what is published. That bounds how much of the log the next start reads after
// a kill. Checksums wait until some have gathered, unless all is asked for.
func (l *Log) Flush(all bool) {
	err := l.idx.Flush(all)
	if err != nil && !l.idxFails {
		l.v.cfg.Logger.Warn("index file can't be written; it is completed when the disk has free space, or at the next start", "volume", l.v.id, "error", err)
	}
	l.idxFails = err != nil
}

// End returns where the log ends, with what is not published.
func (l *Log) End() int64 { return l.end + l.v.Origin().Skipped }

// Whole returns the end of the last whole record.
func (l *Log) Whole() int64 { return l.whole + l.v.Origin().Skipped }

// Pending returns the number of whole records that are not published.
func (l *Log) Pending() int { return len(l.pending.entries) }

// Save keeps what the writer must know after a restart, durably. elsewhere says that other servers hold all that was
// acknowledged, too, so that a log whose end a power cut has torn may lose that end: see FORMAT.md.
func (l *Log) Save(kept json.RawMessage, elsewhere bool) error {
	return l.v.changeMeta(func(m *meta) bool {
		m.Replication, m.Elsewhere = kept, elsewhere
		return true
	})
}

// Kept returns what Save has kept, nil for nothing.
func (v *Volume) Kept() json.RawMessage { return v.currentMeta().Replication }

// close makes all durable and closes the index file.
func (l *Log) close() error {
	l.extents.trim(l.v.dat(), l.end)
	err := l.cut()
	if err == nil {
		err = l.Sync()
	}
	return errors.Join(err, l.idx.Close())
}

const (
	// MaxBatch bounds the changes of one Append: their numbers must fit record.BatchMask.
	MaxBatch = 1024
	// copyLimit is the size from which on data is written from where it lies instead of being copied into the buffer.
	copyLimit = 32 << 10
	// bufferLimit is the length from which on the buffer is written and begun anew.
	bufferLimit = 256 << 10
)

// write puts the accepted records at the end of the file.
func (l *Log) write() error {
	at := l.end
	l.buf = l.buf[:0]
	flush := func(b []byte) error {
		if len(b) == 0 {
			return nil
		}
		_, err := l.v.dat().WriteAt(b, at)
		l.dirty.Store(true) // not before the write: a sync in between would not cover it
		at += int64(len(b))
		return err
	}
	for _, c := range l.accepted {
		r := &c.rec
		if len(r.Data) < copyLimit && len(l.buf) < bufferLimit {
			l.buf = r.AppendTo(l.buf)
			continue
		}
		l.buf = append(l.buf, r.Prefix[:r.PrefixN]...)
		if err := flush(l.buf); err != nil {
			return err
		}
		if err := flush(r.Data); err != nil {
			return err
		}
		l.buf = append(l.buf[:0], r.Suffix...)
	}
	return flush(l.buf)
}

// timeOf returns the time of a batch, in Unix nanoseconds. Origin.AsOf never falls, so a clock that was ahead may have left it in the future.
// A time to live then counts from there: otherwise each compaction would take the new blob for expired.
func (l *Log) timeOf(batch []*Change) int64 {
	expires := func(c *Change) bool { return !c.Delete && (!c.Needle.TTL.IsZero() || !l.v.superblock.TTL.IsZero()) }
	if slices.ContainsFunc(batch, expires) {
		return max(l.v.cfg.Latest().UnixNano(), l.v.Origin().AsOf, 0)
	}
	return max(l.v.cfg.Now().UnixNano(), 0)
}

// accept gives those changes of a batch that are possible their place and time. It returns where the file will end.
//
// The timestamps of a batch are the time of the append with its low 12 bits replaced by the record's number in it (see
// record.BatchNumber). No two batches share the upper bits. So the log tells recovery which records were written together.
func (l *Log) accept(batch []*Change, noPuts error) (end int64) {
	end = l.end
	ns := max(uint64(l.timeOf(batch))&^record.BatchMask, l.lastNs&^record.BatchMask+record.BatchMask+1)
	skipped := l.v.Origin().Skipped
	clear(l.inBatch)
	for _, c := range batch {
		if c.Err = l.admit(c, end, noPuts); c.Err != nil {
			continue
		}
		at := ns + record.BatchNumber(len(l.accepted))
		c.rec.Stamp(at)
		if l.v.superblock.Version == Version3 {
			c.Needle.AppendAtNs = at
		}
		if !c.Delete {
			l.v.NoteExpiry(c.Needle)
		}
		c.entry = idxfile.EntryOf(record.Header{Key: c.Needle.Key, Size: c.rec.Size}, end, c.rec.Sum())
		c.offset = end + skipped
		end += c.rec.Length
		l.lastNs = at
		l.accepted = append(l.accepted, c)
		if len(batch) > 1 {
			l.inBatch[c.Needle.Key] = c
		}
	}
	return end
}
