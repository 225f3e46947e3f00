package offline

import (
	"weed/storage"
	"weed/storage/record"
)

// Record is one record of a log, as List finds it. Its slices are valid until the function that gets it returns.
type Record struct {
	storage.Needle       // Data is nil if it is longer than what is read at once: see DataSize
	Offset         int64 // of the record in the log, in bytes
	Length         int64 // with padding
	DataSize       int64 // as stored
	Deleted        bool  // nobody can read it: it was deleted or replaced, or its time is over
	Tombstone      bool
}

// List goes through the log of a volume that nobody writes to, and hands each record to each, in order. Those that
// are damaged are not among them; lost gets their place. reached is told now and then how far it is, in bytes. Errors
// are those of the functions and of the disk.
func List(v *storage.Volume, each func(Record) error, lost func(storage.Damage) error, reached func(offset int64) error) error {
	log := v.Log().Snapshot()
	length, err := log.Dat.Size()
	if err != nil {
		return err
	}
	s := record.NewScanner(log.Dat, log.Super.Version, length)
	w := record.Walker{Scanner: s, Lost: lost, Reached: reached, Each: func(r record.Record, good bool) error {
		if !good || r.Marked {
			return nil
		}
		offset, live := v.OffsetOf(r.Key)
		size, _ := v.SizeOf(r.Key)
		live = live && offset == r.Offset && size == r.Size
		return each(Record{Needle: s.Needle, Offset: r.Offset, Length: r.Length, DataSize: s.DataSize,
			Deleted: !live || v.ExpiredAt(&s.Needle, v.Config().Cutoff()), Tombstone: r.Size == 0 && !live})
	}}
	return w.Walk(log.Super.Length())
}
