package chunks

import (
	"sync"
	"sync/atomic"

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

// Reading keeps the chunks of one read from being deleted by this process.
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
