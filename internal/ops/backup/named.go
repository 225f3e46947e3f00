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
	spool  repo.Spool // each key is the first volume, the key and the k of a stripe
	sorted *repo.Merge
	more   bool
}

// note adds the stripes of a row.
func (n *namedStripes) note(row kv.Write) error {
	value := kvstore.ObjectValue(row)
	if !objects.MayHaveStripes(value) {
		return nil
	}
	chunks, _ := objects.ChunksIn(value) // a row that can't be decoded is saved as it is
	for i := range chunks {
		if c := &chunks[i]; c.IsFragment() && c.Fragment.Position == 0 {
			if err := n.add(c.FID, c.Fragment.Data); err != nil {
				return err
			}
		}
	}
	return nil
}

func (n *namedStripes) add(first blob.FileID, data uint8) error {
	name := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, uint32(first.Volume)), uint64(first.Key))
	return n.spool.Add(kv.Write{Key: string(append(name, data))})
}

// in returns the keys in a set. The calls follow the last note, and go through the sets in ascending order.
//
// A stripe that is passed on the way has no set. If the draft lacks its data volumes too, they were given up, and the draft counts the
// stripe as lost. That keeps the older points, which may have its last copy.
func (n *namedStripes) in(first uint32, draft *repo.Point) (map[blob.Key]bool, error) {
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
		} else if !hasVolumes(draft, volume, name[12]) {
			draft.LostStripes++
		}
	}
	return keys, n.sorted.Err
}

func hasVolumes(p *repo.Point, first uint32, count uint8) bool {
	for i := range uint32(count) {
		if _, has := p.Find(first + i); !has {
			return false
		}
	}
	return true
}
