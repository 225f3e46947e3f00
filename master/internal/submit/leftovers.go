package submit

import (
	"context"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/master/internal/node"
)

const (
	maxLeftovers     = 100_000
	leftoversEvery   = time.Second
	leftoversTimeout = 2 * time.Second
)

// Leftovers are the fids of puts that were given up. Nobody was reported them, but their servers may have stored the blobs,
// or be about to: they are deleted as soon as those answer. A master that ends forgets them.
type Leftovers struct {
	node *node.Node

	mu  sync.Mutex
	all []leftover
}

type leftover struct {
	fid    blob.FileID
	absent bool // it was not there when it was first looked for
}

func (lo *Leftovers) add(some ...leftover) {
	lo.mu.Lock()
	defer lo.mu.Unlock()
	lo.all = append(lo.all, some[:min(len(some), maxLeftovers-len(lo.all))]...)
}

func (lo *Leftovers) take() []leftover {
	lo.mu.Lock()
	defer lo.mu.Unlock()
	all := lo.all
	lo.all = nil
	return all
}

// DeleteLeftovers deletes what was given up, until ctx ends.
func (lo *Leftovers) DeleteLeftovers(ctx context.Context) {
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
		for _, l := range lo.take() {
			if !silent[l.fid.Volume] {
				gone, err := lo.deleteLeftover(ctx, l.fid)
				if err == nil && (gone || l.absent) {
					continue
				}
				// A put that has just been taken up may still come after the delete.
				silent[l.fid.Volume], l.absent = err != nil, err == nil
			}
			rest = append(rest, l)
		}
		lo.add(rest...)
	}
}

// deleteLeftover deletes a blob, and reports whether it, or its volume, was there to be deleted.
func (lo *Leftovers) deleteLeftover(ctx context.Context, fid blob.FileID) (gone bool, err error) {
	v, ok := lo.node.Machine.Volume(fid.Volume)
	if !ok {
		return true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, leftoversTimeout)
	defer cancel()
	// The chunks of a manifest belong to the file that was stored in its place.
	request := client.Request{Method: fasthttp.MethodDelete, Host: lo.node.AddressOf(v.Primary), Path: "/" + fid.String() + "?cm=false", Idempotent: true}
	status, answer, err := lo.node.Client.Forward(ctx, &request, nil)
	switch {
	case err != nil:
		return false, err
	case status == fasthttp.StatusAccepted:
		return true, nil
	case status == fasthttp.StatusNotFound && len(v.Members) >= v.Copies(): // else a server that was left out may still bring the put
		return false, nil
	}
	return false, &OtherAnswer{status, answer}
}

// NewLeftovers returns an empty list. It outlasts terms.
func NewLeftovers(n *node.Node) *Leftovers { return &Leftovers{node: n} }

// Abandon has a blob deleted if it was stored, or is about to be.
func (lo *Leftovers) Abandon(fid blob.FileID) { lo.add(leftover{fid: fid}) }
