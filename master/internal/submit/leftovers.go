package submit

import (
	"context"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/master/internal/async"
	"weed/master/internal/node"
)

const (
	maxLeftovers     = 100_000
	leftoversEvery   = time.Second
	leftoversTimeout = 2 * time.Second
)

// Leftovers are the fids of abandoned puts. No client has received these fids, but their servers may have stored the blobs, or be about to.
// The blobs are deleted as soon as their servers respond. The list is lost when the master stops.
type Leftovers struct {
	node *node.Node

	mu  sync.Mutex
	all []leftover
}

type leftover struct {
	fid    blob.FileID
	absent bool // an earlier delete did not find the blob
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

// DeleteLeftovers deletes the blobs of abandoned puts, until ctx ends.
func (lo *Leftovers) DeleteLeftovers(ctx context.Context) {
	for tick := async.NewTicker(lo.node.Clock, leftoversEvery); tick.Next(ctx); {
		var rest []leftover
		silent := map[blob.VolumeID]bool{} // volumes that failed in this round, and are not asked again
		for _, l := range lo.take() {
			if !silent[l.fid.Volume] {
				gone, err := lo.deleteLeftover(ctx, l.fid)
				if err == nil && (gone || l.absent) {
					continue
				}
				// A put that the server has just received may still take effect after the delete.
				silent[l.fid.Volume], l.absent = err != nil, err == nil
			}
			rest = append(rest, l)
		}
		lo.add(rest...)
	}
}

// deleteLeftover deletes a blob. gone is true if the blob was deleted now, or if its volume no longer exists.
func (lo *Leftovers) deleteLeftover(ctx context.Context, fid blob.FileID) (gone bool, err error) {
	v, ok := lo.node.Machine.Volume(fid.Volume)
	if !ok {
		return true, nil
	}
	primary := lo.node.AddressOf(v.Primary)
	ctx, cancel := lo.node.Clock.WithTimeout(ctx, primary, leftoversTimeout)
	defer cancel()
	// The chunks of a manifest belong to the file that was stored in its place.
	request := client.Request{Method: fasthttp.MethodDelete, Host: primary, Path: "/" + fid.String() + "?cm=false", Idempotent: true}
	status, answer, err := lo.node.Client.Forward(ctx, &request, nil)
	switch {
	case err != nil:
		return false, err
	case status == fasthttp.StatusAccepted:
		return true, nil
	case status == fasthttp.StatusNotFound && len(v.Members) >= v.Copies(): // with fewer members, an excluded server may still bring the put
		return false, nil
	}
	return false, &OtherAnswer{status, answer}
}

// NewLeftovers returns an empty list. It outlasts terms.
func NewLeftovers(n *node.Node) *Leftovers { return &Leftovers{node: n} }

// Abandon queues a blob for deletion, in case it was stored or is about to be.
func (lo *Leftovers) Abandon(fid blob.FileID) { lo.add(leftover{fid: fid}) }
