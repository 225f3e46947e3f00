package buckets

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"weed/client"
	"weed/filer/objects"
	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/internal/meta/format"
)

// formatLife is how long uploads rely on the format that was read last. See openFor in package objects.
const formatLife = time.Second

type knownFormat struct {
	number format.Number
	asked  time.Time
}

// mayStripe reports whether the row of a content may name stripes. size is -1 if it is unknown.
func (b *Service) mayStripe(ctx context.Context, size int64) bool {
	if size >= 0 && size < 2*stripe.MinPieceBytes || b.Chunks.Capabilities().Census == nil { // no stripe has fewer than two pieces
		return false
	}
	now, known := b.Now(), b.format.Load()
	if known == nil || now.Sub(known.asked).Abs() >= formatLife {
		number, _, err := format.Read(ctx, b.Store)
		if err != nil { // copies fit into every store, and the write of the row reports a store that is down
			return false
		}
		known = &knownFormat{number, now}
		b.format.Store(known)
	}
	return known.number >= format.Stripes
}

// probeFragment is bucketBlobs.Probe for a fragment, which only its recorded column may confirm.
// The parity of a dissolved set is gone, so its stripes need all their data.
func (b *Service) probeFragment(ctx context.Context, fid blob.FileID) error {
	columns := b.Impatient.Columns()
	set, err := columns.Relocate(ctx, fid.Volume)
	if err == nil {
		var body *client.Download
		if body, _, err = columns.Open(ctx, set, fid, client.FragmentOptions{Range: "bytes=0-0"}); err == nil {
			_, err = io.Copy(io.Discard, body)
			return errors.Join(err, body.Close())
		}
	}
	if errors.Is(err, client.ErrNotFound) {
		return fmt.Errorf("%s: %w", fid, objects.ErrGone)
	}
	return err
}
