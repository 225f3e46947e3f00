package core

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/storage/upkeep"
)

// FetchTimeout bounds how long another server may take for a piece of a log.
const FetchTimeout = 10 * time.Second

// OthersOf returns the other servers that hold a replicated volume, in any order.
func (n *Node) OthersOf(id blob.VolumeID) (others []string) {
	r := n.Store.Member(id)
	if r == nil {
		return nil
	}
	for _, m := range r.Status().Config.Members {
		if string(m) != n.Self.Name {
			others = append(others, n.AddressOf(m))
		}
	}
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	return others
}

// LogOf reads another server's copy of a volume's log.
func (n *Node) LogOf(other string, v *replica.Volume) upkeep.Source {
	return n.readFrom(other, wire.PathVolumeLog, v)
}

// OrphanLogOf is LogOf for a copy that is no member. Its log may be of another generation.
func (n *Node) OrphanLogOf(other string, v *replica.Volume) upkeep.Source {
	return n.readFrom(other, wire.PathOrphanRecords, v)
}

func (n *Node) readFrom(other, path string, v *replica.Volume) upkeep.Source {
	return func(p []byte, offset int64) error {
		ctx, cancel := context.WithTimeout(context.Background(), FetchTimeout)
		defer cancel()
		status, body, err := n.Client.Forward(ctx, &client.Request{
			Method: fasthttp.MethodGet, Host: other, Idempotent: true,
			Path: fmt.Sprintf("%s?volumeId=%d&generation=%s&offset=%d&length=%d", path, v.ID(), Generation(v.Origin()), offset, len(p)),
		}, p[:0:len(p)])
		switch {
		case err != nil:
			return err
		case status == fasthttp.StatusConflict:
			return fmt.Errorf("%w: %w", errCopyOf, ErrGeneration)
		// Its disk has failed the read, or it is an orphan replica that ends earlier, and will never have these bytes.
		case status == fasthttp.StatusInternalServerError, status == fasthttp.StatusRequestedRangeNotSatisfiable && path == wire.PathOrphanRecords:
			return fmt.Errorf("%w: %w: %.200s", errCopyOf, storage.ErrCorrupt, body)
		case status != fasthttp.StatusOK:
			return fmt.Errorf("%w: %d %.200s", errCopyOf, status, body)
		case len(body) != len(p):
			return fmt.Errorf("%w: %d bytes, not %d", errCopyOf, len(body), len(p))
		}
		copy(p, body) // it is there already, unless it came in a larger buffer
		return nil
	}
}
