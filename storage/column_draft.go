package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
)

// draftSuffix ends the names of a Draft's files. Opening their directory removes them.
const draftSuffix = ".rebuilt"

// A Draft is a column that is being rebuilt. Its files get their names as one when they are complete, so no crash leaves a partial column.
// One goroutine calls Append, Finish and Install in this order, and Close in any case.
type Draft struct {
	s       *Store
	dir     int
	files   Files
	v       *Volume
	decided bool // the files are the column now, or may be after a restart
}

func (f Files) draft() Files {
	f.FS = suffixFS{f.FS, draftSuffix}
	return f
}

// BeginDraft chooses a directory for a column of about so many bytes. inReserve is as for CreateInReserve.
func (s *Store) BeginDraft(id blob.VolumeID, collection string, state erasure.ColumnState, bytes uint64, inReserve bool) (*Draft, error) {
	return s.beginDraft(id, collection, columnSuperblock, state, s.cfg, bytes, inReserve)
}

// BeginTwin is BeginDraft for a log that is to become a copy of an ordinary volume. A column's own log can't, because replication begins right
// after the superblock. All records get the same time, so the same fragments give the same bytes on each server. A twin may use the reserve.
func (s *Store) BeginTwin(id blob.VolumeID, collection string, state erasure.ColumnState, p blob.Placement, at time.Time, bytes uint64) (*Draft, error) {
	cfg := s.cfg
	state.Twin, cfg.Now = true, func() time.Time { return at }
	return s.beginDraft(id, collection, Superblock{Version: CurrentVersion, Placement: p}, state, cfg, bytes, true)
}

func (s *Store) beginDraft(id blob.VolumeID, collection string, super Superblock, state erasure.ColumnState, cfg Config, bytes uint64, inReserve bool) (*Draft, error) {
	if err := errors.Join(blob.CheckCollection(collection), state.CheckFor(id)); err != nil {
		return nil, err
	}
	dir, fsys, err := s.reserveSlot(bytes, nil)
	if err != nil && inReserve {
		dir, fsys, err = s.borrowSlot(bytes, nil, err)
	}
	if err != nil {
		return nil, err
	}
	d := &Draft{s: s, dir: dir, files: Files{fsys, s.dirs[dir].Path, collection, id}}
	if _, taken := s.dirs[dir].drafts.LoadOrStore(id, true); taken {
		s.arrive(nil, dir)
		return nil, fmt.Errorf("volume %d is being rebuilt for another command: try again", id)
	}
	// The files of an earlier draft may be half renamed. Removing the rest would mix them with the old column's.
	if _, err = fsys.Stat(d.files.Base() + swapExtension); !errors.Is(err, fs.ErrNotExist) {
		d.decided = true
		return nil, errors.Join(cmp.Or(err, fmt.Errorf("volume %d: %w: restart this server", id, ErrHalfSwapped)), d.Close())
	}
	if err = errors.Join(s.dirs[dir].holdColumns(fsys), d.files.draft().Remove()); err == nil {
		d.v, err = d.files.draft().create(headOf(super, &state), meta{Column: &state}, cfg)
	}
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// Directory returns where the files are.
func (d *Draft) Directory() string { return d.files.Dir }

// Epoch returns the epoch of the new column.
func (d *Draft) Epoch() uint64 { return d.v.ColumnState().Epoch }

// File returns the log, so that the caller can have it written back while it grows.
func (d *Draft) File() vfs.File { return d.v.dat() }

// Append adds a fragment, and returns the length of the log.
func (d *Draft) Append(n *Needle) (end int64, err error) {
	var c Change
	c.ForColumn(nil, true)
	// Others write to the disk, too. When it fills up, the draft gives way.
	if err := errors.Join(d.files.Room(int64(len(n.Data))), d.v.PreparePut(&c, n)); err != nil {
		return 0, err
	}
	d.v.log.extents.grow(d.v, d.v.dat(), d.v.log.end+c.Length())
	if err := d.v.log.Append([]*Change{&c}, nil); err != nil || c.Err != nil {
		return 0, cmp.Or(err, c.Err)
	}
	d.v.log.Publish(c.End())
	return c.End(), nil
}

// Finish stores the skipped keys, and makes the files durable.
func (d *Draft) Finish(skipped []blob.Key) error {
	err := d.v.ChangeColumn(func(s *erasure.ColumnState) bool {
		s.SkipInRebuild(skipped)
		return len(skipped) > 0
	})
	return errors.Join(err, d.v.Close())
}

// Install serves the draft in the place of old, whose writer has ended. old is nil if the store has no volume of that id.
// After an error it returns what the store serves, which may be nothing.
func (d *Draft) Install(old *Volume) (*Volume, error) {
	s, id := d.s, d.files.ID
	defer s.lock(id)()
	if now, _ := s.Volume(id); s.closed || now != old {
		return old, fmt.Errorf("volume %d has changed on this server during its rebuild", id)
	}
	inPlace := old != nil && old.base == d.files.Base()
	if inPlace {
		_ = old.Close() // it must not write its `.meta` over the new one, and its failure may be the reason for the rebuild
	} else if err := d.makeWay(); err != nil {
		return old, err
	}
	// A swap that fails half-way is completed by Open. One that has not begun leaves the old files.
	d.decided = true
	swapErr := d.files.swapFrom(draftSuffix)
	v, err := d.files.Open(s.cfg)
	if _, absent := d.files.FS.Stat(d.files.Base() + swapExtension); errors.Is(absent, fs.ErrNotExist) {
		d.decided = false
	}
	if err != nil {
		if inPlace {
			s.Withdraw(old)
			old = nil
		}
		return old, errors.Join(swapErr, err)
	}
	s.replace(func(all map[blob.VolumeID]*placedVolume) { all[id] = s.place(v, d.dir) })
	if old != nil && !inPlace {
		if err := old.remove(); err != nil { // the higher epoch wins at the next start
			s.cfg.Logger.Warn("the old files of a rebuilt column are left", "volume", id, "error", err)
		}
	}
	return v, swapErr
}

// makeWay keeps the draft from overwriting a log that is not served, and that it has therefore not read.
func (d *Draft) makeWay() error {
	if err := d.s.unopenable.makeWay(d.files.ID, d.s.cfg.Logger); err != nil {
		return err
	}
	if _, err := d.files.FS.Stat(d.files.Base() + ".dat"); !errors.Is(err, fs.ErrNotExist) {
		return cmp.Or(err, fmt.Errorf("%w as %s.dat, which is not served: remove its files if it is an old copy", ErrVolumeExists, d.files.Base()))
	}
	return nil
}

// Close removes what Install has not taken.
func (d *Draft) Close() error {
	defer d.s.arrive(nil, d.dir)
	defer d.s.dirs[d.dir].drafts.Delete(d.files.ID)
	if d.v != nil {
		_ = d.v.Close() // Finish has reported its error, or the files are not needed
	}
	if d.decided {
		return nil
	}
	return d.files.draft().Remove()
}

// dropDraft removes a file of a draft that a crash has interrupted.
func (l *Listing) dropDraft(name string) {
	base, isDraft := strings.CutSuffix(name, draftSuffix)
	base = strings.TrimSuffix(base, ".tmp")
	base = strings.TrimSuffix(base, path.Ext(base))
	if !isDraft || l.open.lock == nil {
		return
	}
	_, _, malformed := blob.ParseVolumeFileName(path.Base(base))
	if _, err := l.open.fs.Stat(base + swapExtension); malformed == nil && errors.Is(err, fs.ErrNotExist) {
		_ = l.open.fs.Remove(name) // the next start tries again
	}
}
