package stores

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/shared"
	"weed/master/state"
)

// Masters that have taken over a store have no records of its metadata stores, so they would not miss a metadata store that was lost with
// the old masters. But each chunk carries the ID of its metadata store. This file samples each volume once for these IDs. Plain blobs have none.

const (
	samplesFile = "chunks.json"
	// sampleBlobs is the number of blobs in one request. Each may cost a seek.
	sampleBlobs = 32
	// maxOwners bounds the IDs in one sample.
	maxOwners = 8
	// logAlignment divides the offset of every blob.
	logAlignment = 8
)

// A sample has the metadata stores whose chunks were found in a volume.
type sample struct {
	Volume blob.VolumeID `json:"volume"`
	Owners []string      `json:"owners,omitempty"`
}

func newSamples(n *node.Node) *shared.Table[blob.VolumeID, sample] {
	return shared.NewTable(n.Shared, shared.Kind[blob.VolumeID, sample]{
		File: samplesFile, Encode: shared.EncodeJSON[sample], Decode: shared.DecodeJSON[sample], PerPage: 1024,
		Key:   func(s sample) blob.VolumeID { return s.Volume },
		Merge: func(own, theirs sample) (sample, bool) { return own, false },
		Surplus: func(all []sample) []sample {
			view := n.Machine.View()
			return slices.DeleteFunc(all, func(s sample) bool { return !view.Removed(s.Volume) })
		},
	})
}

// keepSampling samples the volumes as they are reported, until the term ends.
func (c *Controller) keepSampling() {
	share := c.book.samples.Lead()
	var complete *state.View // all its volumes are sampled
	c.term.EveryPulse(nil, func() {
		if c.term.Lineage.Inherited() == 0 {
			return
		}
		if view := c.term.Machine.View(); complete == nil || view.Revision() != complete.Revision() {
			c.noteOwners(view) // from the samples of earlier terms
			if c.sampleAll(view) {
				complete = view
			}
			_ = c.book.samples.Save() // it has logged the failure
		}
		share(c.term.Ctx)
	})
}

// sampleAll samples the volumes that have no sample yet, one at a time, and reports whether none is left.
func (c *Controller) sampleAll(view *state.View) (complete bool) {
	complete = true
	silent := map[state.ServerID]bool{"": true} // each request would wait for its timeout
	found := map[string]bool{}
	visit := func(id blob.VolumeID, server state.ServerID) {
		if _, done := c.book.samples.Get(id); done {
			return
		}
		if silent[server] {
			complete = false
			return
		}
		owners, err := sampleOwners(func(query string) (page wire.NeedlePage, err error) {
			ctx, cancel := context.WithTimeout(c.term.Ctx, node.OrderTimeout)
			defer cancel()
			path := wire.CommandPath(wire.PathVolumeNeedles, string(server), c.term.ClusterID().String())
			err = c.term.Orders.GetJSON(ctx, c.term.AddressOf(server), fmt.Sprintf("%s&volumeId=%d&%s", path, id, query), &page)
			return page, err
		})
		if err != nil {
			_, responded := errors.AsType[*client.StatusError](err)
			complete, silent[server] = false, !responded
			return
		}
		c.book.samples.Put(sample{id, owners})
		for _, owner := range owners {
			if !found[owner] { // the warning must not wait for the other volumes
				found[owner] = true
				c.noteOwners(view)
			}
		}
	}
	for v := range view.Volumes() {
		visit(v.ID, v.Primary)
	}
	for set := range view.Sets() {
		for position, column := range set.Columns {
			if !column.Ordinary {
				visit(set.VolumeID(position), column.Holder)
			}
		}
	}
	return complete
}

// sampleOwners returns the metadata stores whose chunks are in a sample of a volume. list requests a page of the volume's blobs.
//
// Reading all headers would take days in a large store. So the sample is the first page, and the pages of a binary search for the last blob.
// That also finds the chunks of a volume that held only plain blobs at first.
func sampleOwners(list func(query string) (wire.NeedlePage, error)) (owners []string, _ error) {
	first := fmt.Sprintf("pair=%s&limit=%d", wire.ChunkOwnerPair, sampleBlobs)
	page, err := list(first)
	for low, high := page.Next, page.End; err == nil; {
		for i := range page.Needles {
			if owner, ok := parseOwner(page.Needles[i].Pair); ok && len(owners) < maxOwners && !slices.Contains(owners, owner) {
				owners = append(owners, owner)
			}
		}
		if low == 0 || low >= high {
			return owners, nil
		}
		middle := (low + high) / 2 / logAlignment * logAlignment
		page, err = list(fmt.Sprintf("%s&offset=%d&generation=%s", first, middle, page.Generation))
		if len(page.Needles) == 0 {
			high = middle
		} else {
			low = page.Next // 0 after the last blob
		}
	}
	return nil, err
}

// parseOwner returns the ID of a metadata store from the value of wire.ChunkOwnerPair. Any client may give a plain blob a pair of that name.
func parseOwner(pair string) (id string, ok bool) {
	id = strings.TrimSuffix(pair, wire.ObjectChunkSuffix)
	raw, err := hex.DecodeString(id)
	return id, err == nil && len(raw) == 8
}

// noteOwners collects the metadata stores that have chunks in existing volumes.
func (c *Controller) noteOwners(view *state.View) {
	var owners []string
	for _, s := range c.book.samples.All() {
		if _, isVolume := view.Volume(s.Volume); isVolume || view.IsColumn(s.Volume) {
			owners = append(owners, s.Owners...)
		}
	}
	slices.Sort(owners)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.chunkOwners = slices.Clone(slices.Compact(owners))
}

// unknownOwners returns the metadata stores that have chunks, and that are neither in use, nor known, nor forgotten. c.mu is held.
func (c *Controller) unknownOwners(all []wire.StoreStatus) []string {
	return slices.DeleteFunc(slices.Clone(c.chunkOwners), func(id string) bool {
		_, recorded := c.book.table.Get(id)
		return recorded || slices.ContainsFunc(all, func(s wire.StoreStatus) bool { return s.ID == id })
	})
}
