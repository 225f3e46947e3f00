package chunks

import (
	"context"
	"slices"
	"sync"
	"time"

	"weed/filer/codec"
	"weed/internal/blob"
)

// layoutsLast is how long the layouts of volumes are remembered. That also bounds their number.
const layoutsLast = time.Minute

type layout struct{ collection, replication string }

// layouts remembers what the masters have said about some volumes, because their response is long.
type layouts struct {
	mu    sync.Mutex
	known map[blob.VolumeID]layout
	since time.Time
}

// StoredLike returns the last chunks of a list, as far as their volumes have the collection and the replication of a model.
func (s *Store) StoredLike(ctx context.Context, list []codec.Chunk, model blob.VolumeID) ([]codec.Chunk, error) {
	ids := []blob.VolumeID{model}
	for i := range list {
		ids = append(ids, list[i].FID.Volume)
	}
	found, unknown := s.layouts.lookUp(ids, s.cfg.Now())
	if len(unknown) > 0 {
		volumes, err := s.cfg.Client.VolumesOf(ctx, unknown...)
		if err != nil {
			return nil, err
		}
		s.layouts.mu.Lock()
		for _, v := range volumes {
			id, l := blob.VolumeID(v.ID), layout{v.Collection, v.Replication}
			found[id], s.layouts.known[id] = l, l
		}
		s.layouts.mu.Unlock()
	}
	for i := range slices.Backward(list) {
		if l, ok := found[list[i].FID.Volume]; !ok || l != found[model] {
			return list[i+1:], nil
		}
	}
	return list, nil
}

func (l *layouts) lookUp(ids []blob.VolumeID, now time.Time) (found map[blob.VolumeID]layout, unknown []uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.known == nil || now.Sub(l.since).Abs() >= layoutsLast {
		l.known, l.since = map[blob.VolumeID]layout{}, now
	}
	found = map[blob.VolumeID]layout{}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		if known, ok := l.known[id]; ok {
			found[id] = known
		} else {
			unknown = append(unknown, uint32(id))
		}
	}
	return found, unknown
}
