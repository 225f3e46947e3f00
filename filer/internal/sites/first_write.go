package sites

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/objects"
)

// askTime is how long the first write of a process waits for the other site.
const askTime = 2 * time.Second

// firstWrites remembers which homes this process has asked about. From then on the sender asks, once a second.
type firstWrites struct {
	buckets sync.Map // name -> *firstWrite
	silent  sync.Map // the names of the sites that have not responded in time. They hold up no further bucket
}

type firstWrite struct {
	done atomic.Bool
	mu   sync.Mutex // the other writes wait for the response, too
}

// ConfirmHome asks the other site before this process first writes a home. A home that was down during a forced promotion would otherwise
// acknowledge writes until its sender runs. A site that does not respond stops no write. Errors: objects.ErrReadOnly, objects.ErrUnavailable.
func (s *Service) ConfirmHome(ctx context.Context, in *objects.Bucket) error {
	known, found := s.first.buckets.Load(in.Name)
	if !found {
		known, _ = s.first.buckets.LoadOrStore(strings.Clone(in.Name), &firstWrite{}) // the name may be a part of a request
	}
	first := known.(*firstWrite)
	if first.done.Load() {
		return nil
	}
	first.mu.Lock()
	defer first.mu.Unlock()
	if _, silent := s.first.silent.Load(in.Site.Peer); silent || first.done.Load() {
		first.done.Store(true)
		return nil
	}
	err := s.askFirst(ctx, in)
	first.done.Store(err == nil)
	return err
}

func (s *Service) askFirst(ctx context.Context, in *objects.Bucket) error {
	refusal := fmt.Errorf("%w: %s is a mirror. Write to its home, the site %s", objects.ErrReadOnly, in.Name, in.Site.Peer)
	b, _ := s.bucket(in.Name) // the store has this bucket
	h := newHome(b, nil)
	v, err := h.recall(ctx)
	if errors.Is(err, errOver) { // the caller reads the bucket again
		return refusal
	}
	var r *registry
	if err == nil {
		r, _, err = s.registry(ctx)
	}
	if err != nil {
		if errors.Is(err, objects.ErrUnavailable) || ctx.Err() != nil { // the write would fail anyway, and the next one asks
			return err
		}
		return nil // a damaged record of the link must not stop a home
	}
	asking, cancel := context.WithTimeout(context.WithoutCancel(ctx), askTime)
	defer cancel()
	v.mirror, _ = s.ask(asking, s.peerOf(r, v.own.Peer), &call{Op: opLook, Bucket: in.Name, Site: v.own}, nil)
	if v.mirror == nil && asking.Err() != nil {
		s.first.silent.Store(v.own.Peer, true)
	}
	if v.mirror == nil || !v.isDeposed() {
		return nil
	}
	_ = h.depose(ctx, v) // after a failure, the next write or the sender tries again
	return refusal
}
