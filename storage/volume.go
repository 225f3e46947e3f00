package storage

import (
	"errors"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/storage/idxfile"
	"weed/storage/index"
	"weed/storage/record"
)

// Volume is one log with its index. All methods may be called concurrently.
type Volume struct {
	id         blob.VolumeID
	collection string
	base       string // path of the files without extension
	fs         vfs.FS
	cfg        Config
	superblock Superblock                     // as it was at the open: the revision is that of Origin
	placement  atomic.Pointer[blob.Placement] // nil while it is still the placement of superblock
	content    atomic.Pointer[content]        // replaced when the log is cut below what was published, compacted, or reset
	resets     atomic.Uint64                  // calls of Log.Reset that may have taken blobs away
	log        *Log
	rows       atomic.Pointer[idxfile.File]        // the index file of the log, for rowsBetween
	marked     atomic.Bool                         // see HasMarks
	column     atomic.Pointer[erasure.ColumnState] // that of meta, for readers without the lock
	readOnly   causes
	foreign    bool                      // made by another program
	noRoom     atomic.Pointer[vfs.Usage] // of the disk when it had no room for an append, which Store.CheckSpace has not seen yet

	hollowBelow atomic.Int64
	firstExpiry atomic.Int64 // in Unix seconds, or 0: see FirstExpiry
	readers     readers

	damagedAtOpen atomic.Bool // see DamagedWhenOpened
	lost          *index.Map  // the blobs that were lost with the end of the log; nil unless LostEnd
	outdated      int         // blobs in the log that were replaced or deleted in that end
	aside         atomic.Bool // see HasAside
	idxRebuilt    bool        // see IdxRebuilt
	bareOnce      sync.Once
	bare          bool // see HasBareBlobs

	stats struct {
		length         atomic.Int64 // committed bytes of the log's file
		logLength      atomic.Int64 // the same as a log offset
		modifiedAtUnix atomic.Int64
	}

	metaMu     sync.Mutex // guards meta, metaClosed, and writes of the .meta file
	meta       meta
	metaClosed bool // the file is not written any more

	successorMu sync.Mutex                // held while the names of a successor's files are taken or given up
	swap        atomic.Pointer[swapSpace] // of the last compaction
	successor   atomic.Pointer[Successor] // whose files have the names

	closeOnce sync.Once
	closeErr  error
}

// content is a log with the index whose offsets are its own: a reader takes both from one content, and may go on with
// that when the volume has another one. Only recovery and the writer of the log replace it.
type content struct {
	dat      vfs.File
	index    *index.Map
	beyond   []*index.Map // see openWide
	origin   Origin
	gaps     []gap       // that recovery has found
	verified verifiedSet // of the log's large blobs
	suspects

	deletedCount, deletedBytes atomic.Uint64 // of needles that were deleted or replaced
	expiredBytes               atomic.Uint64 // that the last scrub or CountExpired has met
}

// newContent makes a content of what was loaded.
func newContent(dat vfs.File, loaded *index.Loader, o Origin) *content {
	m, replaced := loaded.Map()
	c := &content{dat: dat, index: m, origin: o}
	c.deletedCount.Store(uint64(replaced.Count))
	c.deletedBytes.Store(uint64(replaced.Bytes))
	return c
}

// apply puts an entry into the index, and counts what it replaces.
func (c *content) apply(e idxfile.Entry) {
	if old, replaced := c.index.Put(e.Key, e.Location()); replaced {
		c.deletedCount.Add(1)
		c.deletedBytes.Add(uint64(old.Size))
	}
}

func (v *Volume) dat() vfs.File { return v.content.Load().dat }

func (v *Volume) index() *index.Map { return v.content.Load().index }

// VolumeStatus is what a volume tells of itself.
type VolumeStatus struct {
	ID           blob.VolumeID
	Collection   string
	Placement    blob.Placement
	TTL          blob.TTL
	Version      Version
	Revision     uint16
	SizeBytes    int64 // committed length of the log's file
	Live         int   // needles that can be read
	DeletedCount uint64
	DeletedBytes uint64
	ModifiedAt   time.Time // of the last append, zero if unknown
	MaxKey       blob.Key
	ReadOnly     ReadOnlyCause
	LostEnd      bool
	IndexBytes   int64 // memory that the index takes
	// UnknownWrites says that the log has a gap in which any blob may have been created, replaced or deleted.
	UnknownWrites bool
}

// ID returns the volume's id.
func (v *Volume) ID() blob.VolumeID { return v.id }

// Collection returns the collection's name, "" for the default one.
func (v *Volume) Collection() string { return v.collection }

// Directory returns where the volume's files are.
func (v *Volume) Directory() string { return path.Dir(v.base) }

// SizeBytes returns the committed length of the log's file; see LogLength.
func (v *Volume) SizeBytes() int64 { return v.stats.length.Load() }

// TTL returns the volume's time to live.
func (v *Volume) TTL() blob.TTL { return v.superblock.TTL }

// Status returns a snapshot of the volume's figures.
func (v *Volume) Status() VolumeStatus {
	c := v.content.Load()
	s := VolumeStatus{
		ID:           v.id,
		Collection:   v.collection,
		Placement:    v.Placement(),
		TTL:          v.superblock.TTL,
		Version:      v.superblock.Version,
		Revision:     v.Revision(),
		SizeBytes:    v.stats.length.Load(),
		Live:         c.index.Len(),
		DeletedCount: c.deletedCount.Load(),
		DeletedBytes: c.deletedBytes.Load() + c.expiredBytes.Load(),
		MaxKey:       c.index.MaxKey(),
		ReadOnly:     v.readOnly.load(),
		LostEnd:      v.LostEnd(),
		IndexBytes:   c.index.Bytes(),
	}
	_, s.UnknownWrites = v.FirstUnknownWrite()
	for _, m := range c.beyond {
		s.Live, s.MaxKey, s.IndexBytes = s.Live+m.Len(), max(s.MaxKey, m.MaxKey()), s.IndexBytes+m.Bytes()
	}
	if at := v.stats.modifiedAtUnix.Load(); at != 0 {
		s.ModifiedAt = time.Unix(at, 0)
	}
	return s
}

// SetReadOnly sets or clears one cause. The operator's mark outlives a restart; the error is that of
// writing it down, or ErrClosed.
func (v *Volume) SetReadOnly(cause ReadOnlyCause, on bool) error {
	if cause == CauseOperator {
		if err := v.changeMeta(func(m *meta) bool { m.ReadOnly = on; return true }); err != nil {
			return err
		}
	}
	if v.readOnly.set(cause, on) {
		v.cfg.Logger.Info("volume read-only state changed", "volume", v.id, "cause", cause.String(), "set", on)
	}
	return nil
}

// turnReadOnly sets a cause that the disk has given and reports it once.
func (v *Volume) turnReadOnly(cause ReadOnlyCause, err error) {
	if cause == CauseDamaged {
		v.damagedAtOpen.Store(false)
	}
	if v.readOnly.set(cause, true) {
		v.cfg.Logger.Error("volume turns read-only", "volume", v.id, "cause", cause.String(), "error", err)
	}
}

// Sync makes everything that was committed durable. Only the policies other than SyncAlways need it.
func (v *Volume) Sync() error { return v.log.Sync() }

// Close makes all durable, marks the shutdown as clean, and closes the files. Nobody may use the Log any more. Later calls return
// the first one's result.
func (v *Volume) Close() error {
	v.closeOnce.Do(func() {
		err := v.log.close()
		if err == nil && v.Unwritable() == nil {
			err = v.markClean(v.stats.length.Load(), v.log.idx.Length)
		}
		v.metaMu.Lock()
		defer v.metaMu.Unlock()
		v.metaClosed = true
		if errors.Is(record.DiskError(err), ErrNoSpace) && v.log.Sync() == nil {
			// The log is whole. The end of the index and the mark of the shutdown are missing, and the next open makes them.
			v.cfg.Logger.Info("the index of a volume is completed at the next start, as the disk is full", "volume", v.id)
			err = nil
		}
		// Pages that a failed sync could not write stay in the cache, and look clean. The next open must see what the disk has.
		if cached, ok := onDisk(v.dat()).(vfs.Uncacher); ok && v.log.Sync() != nil {
			_ = cached.Uncache(0, 0)
		}
		v.closeErr = errors.Join(err, v.dat().Close())
	})
	return v.closeErr
}

// remove closes the volume and deletes its files.
func (v *Volume) remove() error {
	err := v.Close()
	if e := v.files().Remove(); e != nil {
		return errors.Join(err, e)
	}
	return errors.Join(err, v.DropAside(), v.files().Partial().Remove(), v.fs.SyncDir(path.Dir(v.base)))
}
