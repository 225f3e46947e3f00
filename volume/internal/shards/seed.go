package shards

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weed/client"
	"weed/internal/erasure"
	"weed/internal/wire"
	"weed/replica"
	"weed/replication"
	"weed/storage"
)

// Prepare is for a primary that is to add a server to its group. It has that server's copy seeded, and returns the status of that step.
//
// The copy of a coded volume starts from the head of the primary's copy, so that replication sends only the rest. A coded copy of
// another generation must not join, because its shards may be gone.
func (w *Worker) Prepare(v *replica.Volume, order wire.ChangeCopies) (wire.ErasureStatus, error) {
	coding, coded := v.Coding()
	if !coded && !order.Coded {
		return wire.ErasureStatus{}, nil
	}
	config, server := v.Record(), replication.Server(order.Add)
	if m := v.Member(); m != nil {
		status := m.Look()
		if status.Config.Has(server) || slices.ContainsFunc(status.Learners, func(l replication.LearnerStatus) bool { return l.Server == server }) {
			return wire.ErasureStatus{}, nil
		}
		config = status.Config
	}
	if !v.Leads() {
		return wire.ErasureStatus{}, replication.ErrNotPrimary
	}
	seed := wire.ErasureOrder{Step: wire.StepSeed, ID: order.ID, Epoch: config.Epoch, Source: w.node.Self.Name}
	if coded {
		seed.Code, seed.Holders = coding.Code().ID, coding.Holders()
	}
	status, err := w.tell(context.Background(), order.Add, seed)
	if errors.Is(err, client.ErrNotFound) { // an older server, which gets a plain copy
		return wire.ErasureStatus{}, nil
	}
	if err != nil {
		return status, fmt.Errorf("the copy on %s is not prepared yet: %w", w.node.AddressOf(server), err)
	}
	return status, nil
}

// seed is wire.StepSeed.
func (j *job) seed() error {
	v, err := j.node.Volume(j.volumeID())
	if err != nil {
		return err
	}
	defer j.node.Changed()
	coding, coded := v.Coding()
	if j.order.Code == 0 {
		if !coded {
			return nil
		}
		return j.node.Store.Seed(v, j.order.Epoch, storage.Seed{})
	}
	code, err := j.code()
	switch {
	case err != nil:
		return err
	case v.Unwritable() != nil:
	case coded && coding.Code().ID == code.ID:
		return coding.SetHolders(j.order.Holders)
	case !coded && v.Origin() == storage.Origin(code.Origin) && v.SizeBytes() >= code.End():
		return nil // the masters have it use the shards later
	}
	if err := j.node.Store.HoldShards(v.Directory(), j.node.Self); err != nil {
		return err
	}
	err = j.node.Store.Seed(v, j.order.Epoch, storage.Seed{Code: code, Head: &head{job: j}, Holders: j.order.Holders})
	if errors.Is(err, storage.ErrCorrupt) {
		j.node.Log.Warn("the head of the primary's copy is damaged: the whole log is fetched instead", "volume", v.ID(), "error", err)
		return j.node.Store.Seed(v, j.order.Epoch, storage.Seed{})
	}
	return err
}

// head reads the head of the coded copy of the order's Source. Its caller knows where that ends.
type head struct {
	*job
	offset int64
}

func (h *head) Read(p []byte) (int, error) {
	p = p[:min(len(p), erasure.ChunkBytes)]
	path := fmt.Sprintf("%s?volumeId=%d&code=%d&offset=%d&length=%d", wire.PathHead, h.order.ID, h.order.Code, h.offset, len(p))
	if err := errors.Join(h.Advance(len(p)), h.peers(false).fill(h.order.Source, path, p)); err != nil {
		return 0, err
	}
	h.offset += int64(len(p))
	return len(p), nil
}
