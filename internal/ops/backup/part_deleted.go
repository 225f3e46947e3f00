package backup

import (
	"context"
	"fmt"
	"sync"

	"weed/filer/codec"
	"weed/internal/blob"
	"weed/internal/ops/backup/repo"
)

// cachedDeletions bounds the keys that are remembered of earlier volumes.
const cachedDeletions = 1 << 20

// deletions finds the chunks that the store had deleted by mistake. Until a vacuum, the saved log still has their data, so no read of
// the point shows that loss. It may be used concurrently.
type deletions struct {
	source *Source

	mu      sync.Mutex
	saved   inventory
	volumes map[blob.VolumeID]map[blob.Key]bool
	count   int
}

// check returns errLost if one of the chunks is deleted.
func (d *deletions) check(ctx context.Context, chunks []codec.Chunk, read func(bytes int64) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.saved.read = func(s repo.Segment) ([]byte, error) {
		if err := read(s.Bytes); err != nil {
			return nil, err
		}
		return d.source.Repo.ReadSegment(ctx, s)
	}
	for i := range chunks {
		id := chunks[i].FID
		deleted, err := d.in(ctx, id.Volume)
		if err != nil {
			return err
		}
		if deleted[id.Key] {
			return fmt.Errorf("%w: the store had deleted %s", errLost, id)
		}
	}
	return nil
}

func (d *deletions) in(ctx context.Context, id blob.VolumeID) (map[blob.Key]bool, error) {
	deleted, isKnown := d.volumes[id]
	at, isSaved := d.source.Point.Find(uint32(id))
	if isKnown || !isSaved {
		return deleted, nil
	}
	v := &d.source.Point.Volumes[at]
	segments, err := d.source.Repo.Segments(ctx, v.Log)
	if err != nil {
		return nil, err
	}
	deleted = map[blob.Key]bool{}
	err = d.saved.each(v, segments, func(record item) {
		if record.kind == deletionItem {
			deleted[record.key] = true
		} else {
			delete(deleted, record.key)
		}
	})
	if err != nil {
		return nil, err
	}
	if d.volumes == nil || d.count > cachedDeletions {
		d.volumes, d.count = map[blob.VolumeID]map[blob.Key]bool{}, 0
	}
	d.volumes[id], d.count = deleted, d.count+len(deleted)
	return deleted, nil
}
