package chunks

import (
	"context"
	"sync"
	"sync/atomic"

	"weed/internal/blob"

	"weed/filer/codec"
)

// reads tracks the reads in flight and the chunks that they need.
type reads struct {
	shards [16]struct {
		mu   sync.Mutex
		open map[*Reading]struct{}
		_    [40]byte // its own cache line
	}
	nextShard atomic.Uint32
}

// held calls found for every chunk that a read still needs.
func (r *reads) held(found func(fid *codec.Chunk)) {
	for i := range r.shards {
		s := &r.shards[i]
		s.mu.Lock()
		list := make([]*Reading, 0, len(s.open))
		for g := range s.open {
			list = append(list, g)
		}
		s.mu.Unlock()
		for _, g := range list {
			for k := range g.chunks {
				found(&g.chunks[k])
			}
		}
	}
}

// among returns the chunks among fids that a read still needs.
func (r *reads) among(fids []string) (held []string) {
	asked := make(map[blob.FileID]string, len(fids))
	for _, fid := range fids {
		if id, err := blob.ParseFileID(fid); err == nil {
			asked[id] = fid
		}
	}
	hold := func(id blob.FileID) {
		if fid, ok := asked[id]; ok {
			held = append(held, fid)
			delete(asked, id)
		}
	}
	r.held(func(c *codec.Chunk) {
		hold(c.FID)
		if c.IsFragment() && !c.IsParity() { // a read of one fragment may need all the others
			for i, l := 0, c.Stripe(); i < l.Shards(); i++ {
				hold(blob.FileID{Volume: l.Volume(i), Key: c.FID.Key, Cookie: c.FID.Cookie})
			}
		}
	})
	return held
}

// beingRead returns the chunks among fids that a read needs, in any process that the store knows of.
func (s *Store) beingRead(ctx context.Context, fids []string) ([]string, error) {
	held := s.reads.among(fids)
	if s.can.Reads == nil {
		return held, nil
	}
	elsewhere, err := s.can.Reads.BeingRead(ctx, fids)
	return append(held, elsewhere...), err
}

// Reading keeps the chunks of one read from being deleted. Other processes respect that if the store is a store.SharedReads.
type Reading struct {
	all    *reads
	shard  int
	chunks []codec.Chunk
}

// Hold keeps chunks until the result is released.
func (s *Store) Hold(chunks []codec.Chunk) *Reading {
	g := &Reading{all: &s.reads, shard: int(s.reads.nextShard.Add(1) % uint32(len(s.reads.shards))), chunks: chunks}
	shard := &s.reads.shards[g.shard]
	shard.mu.Lock()
	defer shard.mu.Unlock()
	if shard.open == nil {
		shard.open = make(map[*Reading]struct{})
	}
	shard.open[g] = struct{}{}
	return g
}

// Release ends the read.
func (g *Reading) Release() {
	shard := &g.all.shards[g.shard]
	shard.mu.Lock()
	defer shard.mu.Unlock()
	delete(shard.open, g)
}
