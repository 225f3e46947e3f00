package backup

import (
	"slices"
	"time"

	"weed/filer"
	"weed/filer/codec"
	"weed/filer/objects"
	"weed/internal/blob"
	"weed/internal/meta/kv"
	"weed/internal/meta/kvstore"
)

// expirySkew is how far a volume server's clock may be ahead. Chunks may expire that much earlier than their file.
const expirySkew = time.Minute

// namedChunks collects the chunks that rows name, by volume and in bounded memory. Only rows know what a point must have.
// It may also have the chunks of rows that were deleted during the scan, or that wait for their sweep.
type namedChunks struct {
	now time.Time // by which files expire

	reader  objects.ChunkReader
	volumes map[blob.VolumeID]*namedVolume
	pending int // bytes, of all volumes
	scratch scratch
}

type namedVolume struct {
	count   int
	stored  []extent
	pending []byte
}

// neededBy returns the blobs that a row needs in a point. A row that can't be decoded is saved as it is, and needs none.
func (n *namedChunks) neededBy(row kv.Write) []codec.Chunk {
	var chunks []codec.Chunk
	if value := kvstore.FileValue(row); value != nil {
		chunks = filer.SavedChunks(value, n.now.Add(expirySkew))
	} else {
		chunks = n.reader.Blobs(kvstore.ObjectValue(row))
	}
	return slices.DeleteFunc(chunks, func(c codec.Chunk) bool { return c.IsGap() || c.IsParity() })
}

// note adds the chunks of a row.
func (n *namedChunks) note(row kv.Write) (err error) {
	chunks := n.neededBy(row)
	for i := 0; i < len(chunks) && err == nil; i++ {
		err = n.add(&chunks[i])
	}
	return err
}

func (n *namedChunks) add(c *codec.Chunk) error {
	v, it := n.volumes[c.FID.Volume], item{key: c.FID.Key, cookie: c.FID.Cookie}
	if c.IsFragment() {
		it.kind = fragmentItem
	}
	if v == nil {
		if v = new(namedVolume); n.volumes == nil {
			n.volumes = map[blob.VolumeID]*namedVolume{}
		}
		n.volumes[c.FID.Volume] = v
	}
	v.count++
	if v.pending, n.pending = it.appendTo(v.pending), n.pending+itemBytes; n.pending < scratchBytes {
		return nil
	}
	n.pending = 0
	for _, v := range n.volumes {
		if len(v.pending) == 0 {
			continue
		}
		e, err := n.scratch.put(v.pending)
		if err != nil {
			return err
		}
		v.stored, v.pending = append(v.stored, e), nil
	}
	return nil
}

// each visits the chunks in a volume. A chunk may come several times.
func (n *namedChunks) each(id blob.VolumeID, visit func(item) error) error {
	v := n.volumes[id]
	if v == nil {
		return nil
	}
	for _, e := range v.stored {
		if err := n.scratch.each(e, visit); err != nil {
			return err
		}
	}
	return eachItem(v.pending, visit)
}

// stripesIn returns the stripes of the set that begins with a volume.
func (n *namedChunks) stripesIn(first uint32) (map[blob.Key]blob.Cookie, error) {
	stripes := map[blob.Key]blob.Cookie{}
	return stripes, n.each(blob.VolumeID(first), func(it item) error {
		if it.kind == fragmentItem {
			stripes[it.key] = it.cookie
		}
		return nil
	})
}
