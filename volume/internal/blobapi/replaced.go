package blobapi

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/internal/blob"
	"weed/storage"
)

// deleteReplacedTimeout is shorter than passTimeout, so that a forwarded put still gets its response.
const deleteReplacedTimeout = 10 * time.Second

// maxLoggedChunks bounds the file IDs in the error of deleteReplaced.
const maxLoggedChunks = 1000

// deleteReplaced deletes the chunks of a replaced manifest, except those that its replacement lists. The error names the chunks that
// remain. They are not retried after the response, because the client may then store new chunks under the same file IDs.
func (s *chunkStore) deleteReplaced(id blob.FileID, replaced *storage.Blob, replacement *storage.Needle) error {
	unused, err := unusedChunks(id, replaced, replacement)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), deleteReplacedTimeout)
	defer cancel()
	var mu sync.Mutex
	var remaining []blob.FileID
	var deletes errgroup.Group
	deletes.SetLimit(deletesAtOnce)
	for _, chunk := range unused {
		deletes.Go(func() error {
			err := ctx.Err()
			if err == nil {
				err = s.deleteChunk(ctx, chunk)
			}
			if err != nil {
				mu.Lock()
				defer mu.Unlock()
				remaining = append(remaining, chunk)
			}
			return err
		})
	}
	if err := deletes.Wait(); err != nil {
		return fmt.Errorf("%d chunks remain, including %v: %w", len(remaining), remaining[:min(len(remaining), maxLoggedChunks)], err)
	}
	return nil
}

// unusedChunks returns the chunks that only the replaced manifest lists. id is the file ID of both blobs.
func unusedChunks(id blob.FileID, replaced *storage.Blob, replacement *storage.Needle) ([]blob.FileID, error) {
	old, err := readManifest(replaced)
	if err != nil {
		return nil, err
	}
	skip := map[blob.FileID]bool{id: true} // a manifest that lists itself must not delete its replacement
	if replacement.Manifest {
		m, err := manifestOf(replacement)
		if err != nil {
			return nil, err
		}
		for _, c := range m.Chunks {
			skip[c.id] = true
		}
	}
	var unused []blob.FileID
	for _, c := range old.Chunks {
		if !skip[c.id] {
			skip[c.id] = true
			unused = append(unused, c.id)
		}
	}
	return unused, nil
}
