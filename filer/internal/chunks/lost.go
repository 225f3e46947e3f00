package chunks

import (
	"context"
	"errors"
	"slices"
	"sync"

	"weed/client"
	"weed/filer/codec"
	"weed/internal/blob"
)

// maxLost bounds the chunks that lostChunks remembers.
const maxLost = 4096

// lostChunks remembers the chunks that were missing at their last read, or whose shards were lost. The zero value is ready.
type lostChunks struct {
	mu   sync.RWMutex
	fids map[blob.FileID]bool
}

func (l *lostChunks) add(fid blob.FileID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fids == nil || len(l.fids) == maxLost {
		l.fids = map[blob.FileID]bool{}
	}
	l.fids[fid] = true
}

func (l *lostChunks) has(fid blob.FileID) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.fids[fid]
}

func (l *lostChunks) remove(fid blob.FileID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.fids, fid)
}

// checkLost tries the pieces that were lost at their last read, before a response begins. So a client that repeats an interrupted
// download gets an error with a reason. To try all pieces would double the requests of every healthy read.
func (s *Store) checkLost(ctx context.Context, pieces []piece) error {
	for _, p := range pieces {
		if !s.lost.has(p.chunk.FID) {
			continue
		}
		d, err := s.openPiece(ctx, p)
		if errors.Is(err, client.ErrShardsLost) || errors.Is(err, client.ErrNotFound) {
			return err
		}
		if s.lost.remove(p.chunk.FID); err == nil { // the read deals with other errors when it gets there
			_ = d.Close()
		}
	}
	return nil
}

// CheckLost is checkLost for a range that is opened later.
func (s *Store) CheckLost(ctx context.Context, chunks []codec.Chunk, start, length int64) error {
	if !slices.ContainsFunc(chunks, func(c codec.Chunk) bool { return s.lost.has(c.FID) }) {
		return nil
	}
	return s.checkLost(ctx, piecesOf(chunks, start, length))
}
