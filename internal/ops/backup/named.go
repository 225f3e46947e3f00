package backup

import (
	"encoding/binary"

	"weed/filer/objects"
	"weed/internal/blob"
	"weed/internal/meta/kv"
	"weed/internal/meta/kvstore"
	"weed/internal/ops/backup/repo"
)

// namedStripes collects the stripes that the saved rows name, in bounded memory. Only rows know which stripes a point must have.
// It may also have stripes that were deleted during the scan. The lease keeps their fragments.
type namedStripes struct {
	spool  repo.Spool // each key is the first volume and the key of a stripe
	sorted *repo.Merge
	more   bool
}

// note adds the stripes of a row.
func (n *namedStripes) note(row kv.Write) error {
	value := kvstore.ObjectValue(row)
	if len(value) == 0 {
		return nil
	}
	chunks, _ := objects.ChunksIn(value) // a row that can't be decoded is saved as it is
	for i := range chunks {
		if c := &chunks[i]; c.IsFragment() && c.Fragment.Position == 0 {
			name := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, uint32(c.FID.Volume)), uint64(c.FID.Key))
			if err := n.spool.Add(kv.Write{Key: string(name)}); err != nil {
				return err
			}
		}
	}
	return nil
}

// in returns the keys in a set. The calls follow the last note, and go through the sets in ascending order.
func (n *namedStripes) in(first uint32) (map[blob.Key]bool, error) {
	if n.sorted == nil {
		n.sorted = n.spool.Sorted()
		n.more = n.sorted.Next()
	}
	keys := map[blob.Key]bool{}
	for ; n.more; n.more = n.sorted.Next() {
		name := []byte(n.sorted.Row.Key)
		volume := binary.BigEndian.Uint32(name)
		if volume > first {
			break
		}
		if volume == first {
			keys[blob.Key(binary.BigEndian.Uint64(name[4:]))] = true
		}
	}
	return keys, n.sorted.Err
}
