package storage_test

import (
	"errors"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/replica"
	"weed/replication"
	"weed/storage"
	"weed/storage/offline"
	"weed/storage/upkeep"
)

func init() {
	storage.Serve = func(v *storage.Volume, d storage.Decider) storage.Writer {
		if d == nil {
			return writer{replica.Serve(v)}
		}
		return writer{replica.ServeUnder(decider{d}, d.Failed, v)}
	}
	storage.ErrUnfit, storage.ErrNoBackup = upkeep.ErrUnfit, offline.ErrNoBackup
	storage.LockOffline = func(fsys vfs.FS, dir, collection string, id blob.VolumeID, cfg storage.Config) (storage.Offline, error) {
		o, err := offline.Lock(storage.Files{FS: fsys, Dir: dir, Collection: collection, ID: id}, cfg)
		return locked{o}, err
	}
	storage.ListRecords = func(v *storage.Volume, each func(storage.Record) error, lost func(storage.Damage) error, reached func(int64) error) error {
		return offline.List(v, func(r offline.Record) error { return each(storage.Record(r)) }, lost, reached)
	}
	storage.UpdateMirror = func(f storage.Files, remote *storage.RemoteLog) (storage.Mirrored, error) {
		m, err := offline.OpenMirror(f, storage.Config{})
		if err != nil {
			return storage.Mirrored{}, err
		}
		done, err := m.Update((*offline.RemoteLog)(remote), func(int64) {})
		return storage.Mirrored(done), errors.Join(err, m.Close())
	}
}

type locked struct{ *offline.Volume }

func (o locked) Fix(reached func(int64, int64) error) (storage.Fixed, error) {
	fixed, err := o.Volume.Fix(reached)
	return storage.Fixed(fixed), err
}

func (o locked) Compact(reached func(int64, int64) error) (storage.Compacted, error) {
	done, err := o.Volume.Compact(reached)
	return storage.Compacted(done), err
}

// writer gives a replica.Volume the words of the tests.
type writer struct{ *replica.Volume }

func optionsOf(o storage.CompactOptions) upkeep.CompactOptions {
	return upkeep.CompactOptions{Pace: o.Pace, Turn: o.Turn, AsOf: o.AsOf, Follow: o.Follow, InPlace: o.InPlace}
}

func (w writer) Compact(o storage.CompactOptions) (storage.Compacted, error) {
	done, err := w.Keeper.Compact(optionsOf(o))
	return storage.Compacted(done), err
}

func (w writer) Survey(o storage.CompactOptions) (storage.Origin, error) {
	return w.Keeper.Survey(optionsOf(o))
}

func (w writer) Scrub(end int64, pace storage.Pace, found func(storage.Damage) bool, reached func(int64)) error {
	_, err := w.Keeper.Scrub(upkeep.ScrubOptions{End: end, Pace: pace, Found: found, Reached: reached})
	return err
}

func (w writer) Mend(offset, end int64, from storage.Source) (storage.Mended, error) {
	m, err := w.Keeper.Mend(storage.Damage{Offset: offset}, end, from)
	return storage.Mended(m), err
}

func (w writer) Write(offset int64, b []byte) error {
	return w.Do(&replication.Effect{Kind: replication.EffectWrite, Offset: offset, Bytes: b})
}

func (w writer) Truncate(to int64) error {
	return w.Do(&replication.Effect{Kind: replication.EffectCut, Offset: to})
}

func (w writer) Reset(o storage.Origin) error {
	return w.Do(&replication.Effect{Kind: replication.EffectReset, Origin: replication.Origin(o)})
}

func (w writer) Publish(to int64) {
	_ = w.Do(&replication.Effect{Kind: replication.EffectCommit, Offset: to}) // it can't fail
}

// decider lets a storage.Decider decide.
type decider struct{ d storage.Decider }

func (d decider) Accepts(puts bool) error           { return d.d.Accepts(puts) }
func (d decider) Sync(int64)                        {}
func (d decider) MayCompact(floor int64) error      { return d.d.Compactable(floor) }
func (d decider) Compacted(o replication.Origin)    { d.d.Compacted(storage.Origin(o)) }
func (d decider) Readable(replication.Instant) bool { return d.d.Current() }

func (d decider) Propose(int64, bool, replication.Instant) (int64, []replication.Effect, error) {
	d.d.Appended()
	return 0, nil, nil
}

func (d decider) AllPersisted(replication.Instant) []replication.Effect {
	d.d.Persisted()
	return nil
}

func (d decider) Idle() []replication.Effect {
	d.d.Idle()
	return nil
}
