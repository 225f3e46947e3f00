package offline

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/storage"
	"weed/storage/idxfile"
	"weed/storage/index"
	"weed/storage/record"
)

// Fixed is what Volume.Fix has found in a log.
type Fixed struct {
	LogBytes int64 // length of the file
	Puts     int64 // records of blobs that are whole
	Deletes  int64 // tombstones
	Live     int   // blobs that can be read now
	Lost     []storage.Damage
	// LostBytes is the sum of Lost, which lists the first maxLostListed only; LostCount is how many there are.
	LostBytes int64
	LostCount int
}

// maxLostListed bounds Fixed.Lost.
const maxLostListed = 1000

// Fix rebuilds the index file from the log. Behind what is damaged it goes on at the next needle that is certainly one,
// and it says what it had to leave out. The log is not changed. The old index file stays until the new one is whole and
// durable; of one that another program wrote only is kept which needles of size 0 are empty blobs rather than
// tombstones, as the log does not tell. A deletion that another program has noted there alone is undone. reached is told
// now and then how far it is, in bytes of the log, and ends the work by an error.
func (o *Volume) Fix(reached func(offset, length int64) error) (fixed Fixed, err error) {
	dat, err := o.files.FS.OpenFile(o.files.Base()+".dat", os.O_RDONLY, 0)
	if err != nil {
		return fixed, err
	}
	defer func() { err = errors.Join(err, dat.Close()) }()
	if _, err := erasure.ReadHeader(dat); err == nil {
		return fixed, fmt.Errorf("%s is erasure-coded, and needs no fix: remove its .idx, and the server rebuilds that at its start", dat.Name())
	}
	super, err := record.ReadSuperblock(dat)
	if err != nil {
		return fixed, err
	}
	if fixed.LogBytes, err = dat.Size(); err != nil {
		return fixed, err
	}
	if fixed.LogBytes > storage.MaxVolumeSizeBytes {
		return fixed, fmt.Errorf("%s is %d bytes long, more than its offsets can address", dat.Name(), fixed.LogBytes)
	}
	empty, err := o.readOldIdx(super.Version, fixed.LogBytes)
	if err != nil {
		return fixed, err
	}
	temp := o.files.Base() + ".idx.tmp"
	f, err := o.files.FS.OpenFile(temp, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o640)
	if err != nil {
		return fixed, err
	}
	w := &idxfile.Writer{File: idxfile.File{Idx: f}, Dirty: true}
	live := index.NewLoader()
	walk := record.Walker{
		Scanner: record.NewScanner(dat, super.Version, fixed.LogBytes),
		Each:    func(r record.Record, good bool) error { return fixed.note(w, live, empty, r, good) },
		Lost: func(d storage.Damage) error {
			if fixed.LostCount++; len(fixed.Lost) < maxLostListed {
				fixed.Lost = append(fixed.Lost, d)
			}
			fixed.LostBytes += d.Length
			return nil
		},
		Reached: func(offset int64) error { return reached(offset, fixed.LogBytes) },
	}
	if err = cmp.Or(walk.Walk(super.Length()), w.Close()); err == nil {
		err = o.files.ReplaceIdx(temp)
	}
	if err != nil {
		_ = o.files.FS.Remove(temp) // for its room
		return fixed, fmt.Errorf("rebuild %s.idx: %w", o.files.Base(), record.DiskError(err))
	}
	m, _ := live.Map()
	fixed.Live = m.Len()
	return fixed, nil
}

// note takes a record into the new index file. A damaged one stays out: the gap tells every program that opens the
// volume to look again.
func (f *Fixed) note(w *idxfile.Writer, live *index.Loader, empty map[idxfile.Entry]bool, r record.Record, good bool) error {
	if !good {
		live.Delete(r.Key)
		return nil
	}
	e := idxfile.Entry{Key: r.Key, Offset: uint32(r.Offset / record.Alignment), Size: int32(r.Size)}
	if r.Size == 0 && !empty[e] {
		e.Size = idxfile.Tombstone
		f.Deletes++
	} else {
		f.Puts++
	}
	live.Put(e.Key, e.Location())
	w.Add(e)
	return w.Err
}

// readOldIdx returns the entries of the old index file that name a live needle of size 0, which only other programs write. It
// refuses a file without which outdated blobs of a log that has lost its end would be served.
func (o *Volume) readOldIdx(version record.Version, logBytes int64) (map[idxfile.Entry]bool, error) {
	f, err := readOnlyFS{o.files.FS}.OpenFile(o.files.Base()+".idx", os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	length, sizeErr := f.Size()
	empty, rows := map[idxfile.Entry]bool{}, idxfile.File{Idx: f, Length: length}.Read(0)
	for rows.Next() {
		if e := rows.Row.Entry; e.Size == 0 && e.Offset != 0 {
			empty[e] = true
		}
	}
	// Only recovery tells a lost end from an index file that is damaged, and finds empty blobs without one.
	maker, err := o.files.Maker()
	if vfs.IsUnreadable(rows.Err) && maker != storage.MadeByOthers {
		rows.Err = nil // the new file replaces the bad sector
	}
	recoveryKnows := rows.Row.End(version) > logBytes || length == 0 && maker == storage.MadeByOthers
	if err = errors.Join(sizeErr, rows.Err, err); err != nil || !recoveryKnows {
		return empty, err
	}
	v, err := o.Open()
	if err != nil {
		return nil, err
	}
	if v.Outdated() > 0 {
		err = fmt.Errorf("%s.dat has lost its end, and only the index file knows which blobs are outdated: weed export saves the others. To continue "+
			"anyway, remove %s", o.files.Base(), f.Name())
	}
	for key, loc := range v.Log().Snapshot().Index.All() {
		if loc.Size == 0 {
			empty[idxfile.Entry{Key: key, Offset: loc.Offset}] = true
		}
	}
	return empty, errors.Join(err, v.Close())
}
