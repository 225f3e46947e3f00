package client

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"time"

	"weed/internal/blob"
)

// Primary is a Local that also takes puts for the volumes with several copies whose writes it orders.
type Primary interface {
	Local
	// IsPrimary reports whether the server orders the writes of a volume now.
	IsPrimary(id blob.VolumeID) bool
	// PutAsPrimary is PutBlob for any such volume. It waits for the other copies and for the disk, however long they take.
	PutAsPrimary(fid blob.FileID, b *Blob) (res UploadResult, taken bool, err error)
}

// maxCopiedBytes bounds the blobs that are copied for a put in this process, because their caller can't forfeit them.
const maxCopiedBytes = 128 << 10

// localPuts are the puts of new blobs that the server in this process takes.
type localPuts struct {
	abandoned atomic.Int32 // puts that were given up, and that the server has not finished
}

// put has the server in this process store a new blob, if it takes that. The put is given up when one over a connection would be.
func (l *localPuts) put(ctx context.Context, c *Client, opts AssignOptions, host, fid string, b *Blob) (res UploadResult, taken bool, err error) {
	server, ok := c.cfg.Local.(Primary)
	if !ok || b.Forfeit == nil {
		// For the only copy of a small blob, another goroutine would cost a good part of the put.
		if res, taken, err = c.putLocal(ctx, fid, b); taken || !ok || len(b.Data) > maxCopiedBytes {
			return res, taken, err
		}
	}
	// A put that was given up keeps its memory, and no budget counts that. So while there is such a put, new blobs take the connection,
	// where the server bounds their memory.
	id, err := blob.ParseFileID(fid)
	if err != nil || b.Reader != nil || l.abandoned.Load() > 0 || !server.IsPrimary(id.Volume) {
		return res, false, nil //nolint:nilerr // the request over the connection reports a malformed fid
	}
	err = c.unlessStalled(ctx, opts, host, fid, func(attempt context.Context) (err error) {
		res, taken, err = l.beside(attempt, server, id, b, c.cfg.IOTimeout)
		return err
	})
	return res, taken, err
}

// beside runs a put on a goroutine of its own, and waits for it until ctx ends. A write to a disk that hangs can't be interrupted, so
// that goroutine may outlive the call.
func (l *localPuts) beside(ctx context.Context, server Primary, id blob.FileID, b *Blob, timeout time.Duration) (UploadResult, bool, error) {
	if err := ctx.Err(); err != nil {
		return UploadResult{}, true, err
	}
	var put struct {
		blob  Blob
		res   UploadResult
		taken bool
		err   error
		over  atomic.Bool // set by the first of the two: the end of the put, or the end of the wait
	}
	put.blob = *b
	put.blob.Mime, put.blob.TTL, put.blob.Pairs = strings.Clone(b.Mime), strings.Clone(b.TTL), maps.Clone(b.Pairs) // they may point into a request
	if b.Forfeit == nil {
		put.blob.Data = bytes.Clone(b.Data)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if put.res, put.taken, put.err = server.PutAsPrimary(id, &put.blob); put.over.Swap(true) {
			l.abandoned.Add(-1)
		}
	}()
	limit := time.NewTimer(timeout)
	defer limit.Stop()
	var err error
	select {
	case <-done:
		return put.res, put.taken, put.err
	case <-ctx.Done():
		err = ctx.Err()
	case <-limit.C:
		err = fmt.Errorf("%w: the volume server in this process did not store the blob within %v", ErrUnavailable, timeout)
	}
	if put.over.Swap(true) { // it has ended at the same moment
		return put.res, put.taken, put.err
	}
	if l.abandoned.Add(1); b.Forfeit != nil {
		b.Forfeit()
	}
	return UploadResult{}, true, err
}
