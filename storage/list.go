package storage

import (
	"weed/storage/record"
)

// Record is one record of a log, as List finds it. Its slices are valid until the function that gets it returns.
type Record struct {
	Needle          // Data is nil if it is longer than what is read at once: see DataSize
	Offset    int64 // of the record in the log, in bytes
	Length    int64 // with padding
	DataSize  int64 // as stored
	Deleted   bool  // nobody can read it: it was deleted or replaced, or its time is over
	Tombstone bool
}

// List goes through the log of a volume that nobody writes to, and hands each record to each, in order. Those that
// are damaged are not among them; lost gets their place. reached is told now and then how far it is, in bytes. Errors
// are those of the functions and of the disk.
func (v *Volume) List(each func(Record) error, lost func(Damage) error, reached func(offset int64) error) error {
	length, err := v.dat().Size()
	if err != nil {
		return err
	}
	w := record.Walker{Scanner: record.NewScanner(v.dat(), v.superblock.Version, length), Lost: lost, Reached: reached}
	w.Each = func(r record.Record, good bool) error {
		if !good {
			return nil
		}
		n, dataSize, err := w.Needle(r)
		if err != nil {
			return err
		}
		offset, size, live := v.content.Load().find(r.Key)
		live = live && offset == r.Offset && size == r.Size
		return each(Record{Needle: n, Offset: r.Offset, Length: r.Length, DataSize: dataSize,
			Deleted: !live || v.expired(&n), Tombstone: r.Size == 0 && !live})
	}
	return w.Walk(v.superblock.Length())
}
