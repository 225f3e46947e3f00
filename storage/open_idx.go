package storage

import (
	"os"

	"weed/internal/disk/vfs"
	"weed/storage/idxfile"
	"weed/storage/index"
	"weed/storage/record"
)

// openIdx opens the index file, or makes an empty one.
func (r *recovery) openIdx() (err error) {
	v := r.v
	r.idx.File = idxfile.File{Dat: v.dat(), Super: v.superblock, FS: v.fs, CRCName: v.base + ".crc", SumName: v.base + ".sum"}
	if r.idx.Idx, err = v.openFile(".idx", os.O_CREATE); err == nil {
		r.idx.Length, err = r.idx.Idx.Size()
	}
	r.idx.ReadOnly = v.readOnly.load()&CauseFiles != 0
	return err
}

// loadIdx fills the index from `.idx`. An index file that belongs to another log is forgotten as a whole; so
// is one of another program that is damaged or cut short, as the order of its entries tells nothing.
func (r *recovery) loadIdx(datLength int64) (idxLoad, error) {
	v := r.v
	check := idxCheck{version: v.superblock.Version, firstNeedle: v.superblock.Length(), datLength: datLength, sharded: shardedEnd(v.dat())}
	switch {
	case !r.adopted():
		check.looseBytes = unknownLength
	case v.foreign:
		check.looseBytes, check.looseLength = v.meta.Clean.IdxBytes, v.meta.Clean.DatBytes
	}
	loader, load, err := r.readIdx(check)
	if err != nil {
		return load, err
	}
	bad := load.goodBytes < check.looseBytes && (load.rejected || r.adopted())
	if !bad && load.last != (idxfile.Entry{}) {
		// A header alone may have been damaged; two that differ are those of another log.
		ofThisLog, err := v.pointsToItsNeedle(load.last)
		if err == nil && !ofThisLog && load.before != (idxfile.Entry{}) {
			ofThisLog, err = v.pointsToItsNeedle(load.before)
		}
		if err != nil {
			return load, err
		}
		bad = !ofThisLog
	}
	if !bad && load.last != (idxfile.Entry{}) && load.last.At() >= check.sharded && v.meta.Elsewhere && !v.meta.Synced {
		// What the index file knows was not synced either, and comes from the other copies if it is gone.
		last := record.NewScanner(v.dat(), v.superblock.Version, datLength)
		_, verdict, err := last.Check(load.last.At())
		if err != nil && !vfs.IsUnreadable(err) {
			return load, err
		}
		bad = err == nil && verdict != record.Good && verdict != record.Marked
	}
	if v.meta.Synced && (load.beyond || bad) || load.beyond && !bad && datLength < r.durable {
		// Entries follow a sync of what they point at, or a clean shutdown has synced it, so the log has lost its end since.
		r.lost = load.beyond
		if bad && load.first != load.last && load.first != load.before {
			if r.lost, err = v.pointsToItsNeedle(load.first); err != nil {
				return load, err
			}
		}
		if r.lost {
			bad = false
			r.damaged(&CorruptError{Path: v.dat().Name(), Offset: min(load.logEnd, datLength), Reason: "needles are missing from here on that the index file lists"})
		}
	}
	if !bad {
		v.content.Store(newContent(v.dat(), loader, v.Origin()))
		return load, nil
	}
	v.cfg.Logger.Warn("index file does not belong to the log, or is damaged, and is rebuilt", "volume", v.id)
	v.idxRebuilt = true
	if v.foreign && r.adopted() && v.readOnly.load()&CauseFiles == 0 {
		// What is built now is a chain from its beginning, and must not be taken for the old file.
		if err := v.markClean(r.durable, 0); err != nil {
			return load, err
		}
	}
	return idxLoad{logEnd: check.firstNeedle}, nil
}

// readIdx loads the entries that can be believed. They end before a bad page that can't be rebuilt, because a file can't be truncated
// within such a page.
func (r *recovery) readIdx(check idxCheck) (*index.Loader, idxLoad, error) {
	for file := r.idx.File; ; {
		loader := index.NewLoader()
		load, err := loadIdx(file, check, func(row *idxfile.Row) {
			loader.Put(row.Key, row.Location())
			if row.State == idxfile.Mended {
				r.v.cfg.Logger.Warn("an entry of the index file was damaged, and is repaired", "volume", r.v.id, "entry", row.Number)
			}
			r.idx.Rewrite(*row)
		})
		if !vfs.IsUnreadable(err) || !r.v.diskWorks() {
			load.rejected = load.rejected || file.Length < r.idx.Length
			return loader, load, err
		}
		file.Length = vfs.PageOf(load.goodBytes)
	}
}

func (v *Volume) pointsToItsNeedle(e idxfile.Entry) (bool, error) {
	if e.At() < shardedEnd(v.dat()) {
		return true, nil // it has its seal
	}
	h, err := record.ReadHeader(v.dat(), e.At())
	if vfs.IsUnreadable(err) {
		return true, nil // only the entry still knows what the sector held
	}
	return e.Matches(h), err
}

// completeIdx writes the entries that the scan has found. The entries of another program are made durable
// and marked before ours come behind them: the two are judged by different rules.
func (r *recovery) completeIdx() error {
	v := r.v
	if r.adopted() || r.idx.ReadOnly {
		return r.idx.Flush(true)
	}
	if err := r.idx.Sync(); err != nil || v.readOnly.load()&CauseDamaged != 0 {
		return err
	}
	return v.markClean(r.end, r.idx.Length)
}
