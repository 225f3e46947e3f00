package master

import (
	"context"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
)

const (
	maxLeftovers     = 100_000
	leftoversEvery   = time.Second
	leftoversTimeout = 2 * time.Second
)

// leftovers are the fids of puts that were given up. Nobody was told of them, but their servers may have stored the blobs, or be
// about to: they are deleted as soon as those answer. A master that ends forgets them.
type leftovers struct {
	mu  sync.Mutex
	all []leftover
}

type leftover struct {
	fid    blob.FileID
	absent bool // it was not there when it was first looked for
}

func (l *leftovers) add(some ...leftover) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, some[:min(len(some), maxLeftovers-len(l.all))]...)
}

func (l *leftovers) take() []leftover {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := l.all
	l.all = nil
	return all
}

// deleteLeftovers deletes what was given up, until ctx ends.
func (m *Master) deleteLeftovers(ctx context.Context) {
	tick := time.NewTicker(leftoversEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		var rest []leftover
		silent := map[blob.VolumeID]bool{} // these are asked once each time
		for _, l := range m.leftovers.take() {
			if !silent[l.fid.Volume] {
				gone, err := m.deleteLeftover(ctx, l.fid)
				if err == nil && (gone || l.absent) {
					continue
				}
				// A put that has just been taken up may still come after the delete.
				silent[l.fid.Volume], l.absent = err != nil, err == nil
			}
			rest = append(rest, l)
		}
		m.leftovers.add(rest...)
	}
}

// deleteLeftover deletes a blob, and reports whether it, or its volume, was there to be deleted.
func (m *Master) deleteLeftover(ctx context.Context, fid blob.FileID) (gone bool, err error) {
	v, ok := m.machine.Volume(fid.Volume)
	if !ok {
		return true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, leftoversTimeout)
	defer cancel()
	// The chunks of a manifest belong to the file that was stored in its place.
	request := client.Request{Method: fasthttp.MethodDelete, Host: m.addressOf(v.Primary), Path: "/" + fid.String() + "?cm=false", Idempotent: true}
	status, answer, err := m.client.Forward(ctx, &request, nil)
	switch {
	case err != nil:
		return false, err
	case status == fasthttp.StatusAccepted:
		return true, nil
	case status == fasthttp.StatusNotFound && len(v.Members) >= v.Copies(): // else a server that was left out may still bring the put
		return false, nil
	}
	return false, &otherAnswer{status, answer}
}
