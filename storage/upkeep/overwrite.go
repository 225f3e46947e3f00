package upkeep

import (
	"fmt"

	"weed/storage"
	"weed/storage/idxfile"
	"weed/storage/record"
)

// Overwrite writes a computed fragment over the damaged record of its key, durably. It needs no free space. The record gets a new time,
// because no other log has the old time. So only a column allows it. A crash leaves a record that its checksums still show as damaged.
//
// Errors: storage.ErrNotFound, and those of Mend.
func (k *Keeper) Overwrite(n *storage.Needle) (_ Mended, err error) {
	m := mending{Keeper: k}
	if m.log, err = k.Snapshot(); err == nil {
		err = m.overwrite(n)
	}
	return Mended{Offset: m.offset, Length: m.length, Changed: m.changed}, k.failed(fmt.Sprintf("overwrite byte %d of", m.offset), err)
}

func (m *mending) overwrite(n *storage.Needle) error {
	at, live := m.log.Index.Get(n.Key)
	if !live {
		return storage.ErrNotFound
	}
	var r record.Encoded
	n.Checksum = storage.Checksum(n.Data)
	if err := r.EncodePut(m.log.Super.Version, n); err != nil {
		return err
	}
	if c := m.v.ColumnState(); c == nil || c.Twin || r.Size != record.Size(at.Size) {
		return ErrUnfit
	}
	r.Stamp(uint64(m.v.Config().Now().UnixNano())&^record.BatchMask | record.BatchNumber(0))
	m.offset, m.length = int64(at.Offset)*record.Alignment, r.Length
	whole := r.AppendTo(nil)
	m.from = func(p []byte, offset int64) error {
		if skip := offset - m.offset; skip >= 0 && skip+int64(len(p)) <= m.length {
			copy(p, whole[skip:])
			return nil
		}
		_, err := m.v.SalvageFile(offset, p) // an unreadable page that other records share
		return err
	}
	m.other = newPieces(m.log.Dat.Name(), m.from, m.offset, m.length)
	if err := m.replace(); err != nil {
		return err
	}
	row, known := m.v.RowAt(m.offset)
	if !known {
		return nil
	}
	row.SetSum(r.Sum())
	return m.exclusive(func(l *storage.Log) error { return l.Rewrite(m.log, []idxfile.Row{row}) })
}
