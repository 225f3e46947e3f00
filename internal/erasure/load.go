package erasure

import "sync"

// MaxLoadBytes bounds one load.
const MaxLoadBytes = 8 << 20

// A Loader is a Network whose holders can read a long range with one seek. They keep the range in their page caches, from which the
// reads follow. So a holder needs no more memory for a large blob than for a small blob.
type Loader interface {
	// Load returns when a holder has read a range of a shard. It must fail quickly for a holder that is known to be down.
	Load(holder string, id ShardID, offset, length int64) error
}

// Load announces reads of a range of the log's file. It is only advice, so the reads report any error.
func (r *Reader) Load(offset, length int64) {
	loader, ok := r.Network.(Loader)
	if !ok || length <= ChunkBytes {
		return
	}
	offset, length = offset-r.Begin, min(length, MaxLoadBytes)
	for number, piece := range r.Pieces {
		from, to := max(offset, 0), min(offset+length, piece.Bytes)
		load := func(number int) error { return loader.Load(r.holder(number), r.Shard(number), from, to-from) }
		if offset -= piece.Bytes; from >= to || load(number) == nil {
			continue
		}
		// The range will be computed. A second holder may be down, too, so all others are asked.
		var others sync.WaitGroup
		for _, other := range r.cheapestFirst(number, from) {
			others.Go(func() { _ = load(other) })
		}
		others.Wait()
	}
}
