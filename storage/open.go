package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage/idxfile"
	"weed/storage/index"
	"weed/storage/record"
)

// Open opens a volume's files and recovers what a crash has left: it loads `.idx` as far as that can
// be believed, scans the rest of `.dat`, cuts a torn tail, and completes `.idx`. Damage makes the volume
// read-only; only files that can't be read at all are an error.
func (f Files) Open(cfg Config) (*Volume, error) {
	v := &Volume{id: f.ID, collection: f.Collection, base: f.Base(), fs: f.FS, cfg: cfg.withDefaults()}
	if err := f.FinishSwap(); err != nil {
		return nil, fmt.Errorf("replace the files of volume %s: %w", v.base, err)
	}
	if err := v.finishCompaction(); err != nil {
		return nil, fmt.Errorf("open volume %s: %w", v.base, err)
	}
	dat, err := v.openFile(".dat", 0)
	if err == nil {
		dat, err = asLog(dat)
	}
	if err != nil {
		return nil, err
	}
	v.content.Store(&content{dat: dat, index: index.New()})
	r := recovery{v: v, idx: new(idxfile.Writer)}
	if err = r.run(); err != nil {
		err = errors.Join(fmt.Errorf("open volume %s: %w", v.base, err), v.dat().Close())
		if r.idx.Idx != nil {
			err = errors.Join(err, r.idx.Idx.Close())
		}
		return nil, err
	}
	if coded, ok := dat.(*codedFile); ok {
		v.connect(coded, v.meta.Holders)
		v.readOnly.shardedBytes.Store(coded.code.End())
	}
	v.damagedAtOpen.Store(v.readOnly.load()&CauseDamaged != 0)
	if _, err := v.fs.Stat(v.base + ".dat" + asideSuffix); err == nil {
		v.aside.Store(true)
	}
	v.rows.Store(new(r.idx.File))
	v.log = &Log{v: v, idx: r.idx, gaps: r.gaps, end: r.end, whole: r.end, lastNs: r.lastNs, inBatch: map[blob.Key]*Change{}}
	return v, nil
}

// openFile opens one of the volume's files for writing, or for reading where that is not allowed.
func (v *Volume) openFile(ext string, flag int) (vfs.File, error) {
	name := v.base + ext
	f, err := v.fs.OpenFile(name, os.O_RDWR|flag, 0o640)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	readable, readErr := v.fs.OpenFile(name, os.O_RDONLY, 0)
	switch {
	case errors.Is(readErr, fs.ErrNotExist): // it could not be made
		return nil, err
	case readErr != nil:
		return nil, readErr
	}
	v.readOnly.set(CauseFiles, true)
	v.cfg.Logger.Warn("volume can only be read", "volume", v.id, "error", err)
	return readable, nil
}

// recovery is the work of opening one volume.
type recovery struct {
	v       *Volume
	idx     *idxfile.Writer
	gaps    bool   // see Log
	durable int64  // length of the log that the last clean shutdown vouches for
	end     int64  // of the log, once known
	goodEnd int64  // of the last good record that the scan has found
	lastNs  uint64 // timestamp of the last needle
	lost    bool   // needles are missing that were acknowledged: both files stay as they are

	wrongSuperblock bool
	timeLost        bool // the last record does not say when it was appended
}

func (r *recovery) run() (err error) {
	v := r.v
	if v.superblock, err = r.readSuperblock(); err != nil {
		return err
	}
	if v.superblock.Version == Version1 {
		v.readOnly.set(CauseOldVersion, true)
	}
	datLength, err := v.dat().Size()
	if err != nil {
		return err
	}
	if datLength > MaxVolumeSizeBytes {
		return r.openWide(datLength)
	}
	if err := r.readMeta(datLength); err != nil {
		return err
	}
	if datLength, err = r.dropExtension(datLength); err != nil {
		return err
	}
	if _, err := v.fs.Stat(v.base + ".idx"); err != nil && !r.adopted() && datLength > v.superblock.Length() {
		v.cfg.Logger.Info("a volume of another program has no index file beside it: unless -dir.idx names its directory, the index is rebuilt from the log", "volume", v.id)
	}
	if err := r.openIdx(); err != nil {
		return err
	}
	load, err := r.loadIdx(datLength)
	if err != nil {
		return err
	}
	// What can't be believed is cut off the index file. An error of that shows when the file is completed.
	r.idx.ReadOnly = r.idx.ReadOnly || r.lost
	r.idx.Dirty = !r.idx.ReadOnly && (r.idx.Dirty || v.meta.Clean == nil || v.meta.Clean.IdxBytes != load.goodBytes)
	_ = r.idx.Truncate(load.goodBytes)
	if err := r.scan(load, datLength); err != nil {
		return err
	}
	if err := r.noteLostEnd(load, datLength); err != nil {
		return err
	}
	r.idx.Trim()
	v.setLength(r.end)
	if r.wrongSuperblock {
		v.content.Load().noteDamage(Damage{Offset: WholeCopy, Reason: "the superblock is damaged"})
	}
	if r.timeLost { // an earlier time would let a volume with a time to live expire too soon
		r.lastNs = max(r.lastNs, uint64(v.cfg.Now().UnixNano()))
	}
	if r.lastNs > 0 {
		v.stats.modifiedAtUnix.Store(int64(r.lastNs / 1e9))
	}
	if err := r.completeIdx(); err != nil {
		r.idx.Err = err
		v.cfg.Logger.Error("index file can't be completed; the next start tries again", "volume", v.id, "error", err)
	}
	if err := r.noteSync(); err != nil {
		return err
	}
	if v.Unwritable() == nil && r.adopted() {
		_ = v.keepSuperblock() // on a full disk a later start does it
	}
	return nil
}

// readSuperblock takes the spare in `.meta` if the first bytes of the log are damaged.
func (r *recovery) readSuperblock() (Superblock, error) {
	v := r.v
	super, err := record.ReadSuperblock(v.dat())
	if size, _ := v.dat().Size(); size < SuperblockSize || !errors.Is(err, ErrCorrupt) && !vfs.IsUnreadable(err) {
		return super, err
	}
	if m, _ := readMeta(v.fs, v.base+".meta"); m != nil {
		if spare, invalid := record.ParseSuperblock(m.Superblock); invalid == nil {
			v.cfg.Logger.Warn("the superblock of a volume is damaged: its spare is used", "volume", v.id, "error", err)
			r.wrongSuperblock = !vfs.IsUnreadable(err)
			return spare, nil
		}
	}
	return super, err
}

// spareOf returns what `.meta` keeps of the superblock of a log.
func (v *Volume) spareOf(c *content) []byte {
	if _, coded := c.dat.(*codedFile); coded {
		return nil
	}
	return v.superblockOf(c).AppendBinary(nil)
}

func (v *Volume) keepSuperblock() error {
	return v.changeMeta(func(m *meta) bool {
		before := m.Superblock
		m.Superblock = v.spareOf(v.content.Load())
		return !bytes.Equal(before, m.Superblock)
	})
}

// noteSync writes down under which policy the entries come that are appended from now on. What is there was
// compared with the log, and recovery has synced that.
func (r *recovery) noteSync() error {
	return r.v.changeMeta(func(m *meta) bool {
		before := m.Synced
		m.Synced = r.v.cfg.Sync == SyncAlways
		return m.Synced != before && !m.Foreign && r.v.Unwritable() == nil
	})
}

// readMeta learns what the last owner of the files has written down. What can't be understood is treated as
// missing, and as damage.
func (r *recovery) readMeta(datLength int64) error {
	v := r.v
	m, err := readMeta(v.fs, v.base+".meta")
	if err = r.damagedIfCorrupt(err); err != nil {
		return err
	}
	if m, err = r.findColumn(m); err != nil {
		return err
	}
	if m != nil && m.Column == nil && v.compactedByOthers(m, datLength) {
		v.cfg.Logger.Info("another program has compacted the volume", "volume", v.id, "revision", v.superblock.Revision)
		m = &meta{Foreign: true, ReadOnly: m.ReadOnly}
		_ = v.files().remove(".crc", ".sum") // if they stay, they are found to be another file's
	}
	if m == nil {
		var info foreignInfo
		_, err := readJSON(v.fs, v.base+".vif", &info)
		if err = r.damagedIfCorrupt(err); err != nil {
			return err
		}
		m = &meta{Foreign: true, ReadOnly: info.ReadOnly}
	}
	m.Revision = v.superblock.Revision
	v.meta, v.foreign = *m, m.Foreign
	v.hollowBelow.Store(m.Hollow)
	v.marked.Store(m.Marked > 0)
	v.content.Load().origin = r.origin() // nobody else knows the volume yet
	v.readOnly.set(CauseOperator, m.ReadOnly)
	v.readOnly.set(CauseExpired, m.Unused && datLength == v.superblock.Length())
	if m.Clean == nil {
		return nil
	}
	r.durable = m.Clean.DatBytes
	if datLength < r.durable {
		r.damaged(&CorruptError{Path: v.dat().Name(), Offset: datLength,
			Reason: fmt.Sprintf("the file was %d bytes long at the last clean shutdown", r.durable)})
	}
	return nil
}

// origin returns which compaction has made the log: one of ours, of which .meta tells, or none or another program's.
func (r *recovery) origin() Origin {
	super, kept := r.v.superblock, r.v.meta.Origin
	if coded, ok := r.v.dat().(*codedFile); ok {
		return Origin(coded.code.Origin)
	}
	if kept == nil {
		return Origin{Revision: super.Revision}
	}
	err := kept.Check(super.Length())
	if err == nil && kept.Revision != super.Revision {
		err = fmt.Errorf("it is of revision %d, and the log of %d", kept.Revision, super.Revision)
	}
	if err != nil {
		r.damaged(&CorruptError{Path: r.v.base + ".meta", Offset: 0, Reason: "the origin is not that of the log: " + err.Error()})
		return Origin{Revision: super.Revision}
	}
	return *kept
}

// adopted tells whether the order of the `.idx` entries is known: we wrote them all, or a mark says which.
func (r *recovery) adopted() bool { return !r.v.foreign || r.v.meta.Clean != nil }

// scan finds what the index file does not know, and the end of the log.
func (r *recovery) scan(load idxLoad, datLength int64) error {
	v := r.v
	scanner := record.NewScanner(v.dat(), v.superblock.Version, datLength)
	scanner.Batched = r.adopted()
	scanner.CookieOf = r.cookieOf
	scanner.Elsewhere, scanner.Unsynced = v.meta.Elsewhere, !v.meta.Synced
	if err := r.checkLast(scanner, load.last); err != nil {
		return err
	}
	var marked []Damage
	from, err := r.restoreEntries(load.logEnd)
	if err != nil {
		return err
	}
	sizeless := index.New() // keys that have had a record of size 0
	finder := gapFinder{next: from}
	t, err := scanner.ScanTail(from, r.durable, func(rec record.Record, good bool) {
		finder.pass(rec, good)
		e := idxfile.EntryOf(rec.Header, rec.Offset, 0)
		if v.foreign && load.goodBytes == 0 && good && rec.Size == 0 { // no index file says what it is
			_, live := v.index().Get(e.Key)
			if _, again := sizeless.Put(e.Key, index.Location{Offset: e.Offset}); !live && !again && looksEmpty(&scanner.Needle) {
				e.Size = 0
			}
		}
		v.content.Load().apply(e)
		if r.timeLost = rec.Marked; rec.Marked { // of very many, the first ones and the last are kept
			marked = append(marked[:min(len(marked), maxSuspects)], markedAt(rec))
		}
		// The gap that bad records leave in the chain makes the next start look again. The entries of another program form no chain,
		// so they have to end before unknown writes.
		if good && (r.adopted() || !finder.unknown) {
			e.Sum = scanner.Sum(rec) | record.Secondhand
			r.idx.Recover(e)
			r.goodEnd = rec.Offset + rec.Length
		}
	})
	if err != nil {
		return err
	}
	r.lastNs = max(r.lastNs, t.LastNs)
	if r.gaps = t.Damage != nil; r.gaps {
		r.damaged(t.Damage)
		finder.reach(t.End)
		v.content.Load().gaps = finder.gaps
	}
	r.end = t.End
	if r.lost || v.readOnly.load()&CauseFiles != 0 {
		return nil
	}
	if err := v.noteMarks(marked); err != nil && !errors.Is(err, ErrNoSpace) {
		return err
	}
	if t.Cut > 0 {
		v.cfg.Logger.Warn("truncated a torn tail that was never acknowledged", "volume", v.id, "offset", t.End, "bytes", t.Cut)
		if err := v.dat().Truncate(t.End); err != nil {
			return fmt.Errorf("truncate the torn tail: %w", err)
		}
	}
	if t.Cut == 0 && r.end <= max(r.durable, v.superblock.Length()) {
		return nil
	}
	// A killed process may have left bytes that no sync covers, and readers are about to see them.
	if err := v.dat().Sync(); err != nil {
		r.damaged(fmt.Errorf("sync %s: %w", v.dat().Name(), err))
	}
	return nil
}

// checkLast reads the last record that the index file knows.
func (r *recovery) checkLast(scanner *record.Scanner, e idxfile.Entry) error {
	v := r.v
	if e == (idxfile.Entry{}) || e.At() < shardedEnd(v.dat()) {
		return nil
	}
	last, verdict, err := scanner.Check(e.At())
	damage := Damage{Offset: e.At(), Length: e.End(v.superblock.Version) - e.At(), Reason: "the last needle that the index file knows is bad"}
	wasDurable := v.meta.Synced || damage.Offset+damage.Length <= r.durable
	switch {
	case err != nil && !vfs.IsUnreadable(err):
		return err
	case verdict == record.Good && e.Matches(last.Header):
		r.lastNs = last.AppendAtNs
	case err != nil, verdict == record.Marked, wasDurable:
		// The index says what the record was, and where the log goes on. So it costs only its own blob, like any record before it.
		r.timeLost = true
		v.content.Load().noteDamage(damage)
	default:
		r.damaged(&CorruptError{Path: v.dat().Name(), Offset: damage.Offset, Reason: damage.Reason})
	}
	return nil
}

// damagedIfCorrupt lets a volume open although a small file beside it is damaged.
func (r *recovery) damagedIfCorrupt(err error) error {
	if errors.Is(err, ErrCorrupt) {
		r.damaged(err)
		return nil
	}
	return err
}

func (r *recovery) damaged(err error) {
	r.v.readOnly.set(CauseDamaged, true)
	r.v.cfg.Logger.Error("volume is damaged and opens read-only: restore it from another copy", "volume", r.v.id, "error", err)
}
