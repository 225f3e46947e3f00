package shards

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/wire"
	"weed/replication"
)

// Code returns a code that this server knows from a coded copy, a shard or a plan. The error is erasure.ErrNoShard.
func (w *Worker) Code(volume blob.VolumeID, id uint64) (*erasure.Code, error) {
	if v, ok := w.node.Store.Volume(volume); ok {
		if coding, coded := v.Coding(); coded && coding.Code().ID == id {
			return coding.Code(), nil
		}
	}
	if code := w.node.Shelf.Code(volume, id); code != nil {
		return code, nil
	}
	feed, err := w.planned(volume, id)
	if err != nil {
		return nil, err
	}
	return feed.Code(), nil
}

// planned returns the feed of a code that this server has planned. The error is erasure.ErrNoShard.
func (w *Worker) planned(volume blob.VolumeID, id uint64) (*erasure.Feed, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, feed := range w.plans {
		if code := feed.Code(); code.Volume == volume && code.ID == id {
			return feed, nil
		}
	}
	return nil, fmt.Errorf("code %016x of volume %d: %w", id, volume, erasure.ErrNoShard)
}

func (w *Worker) remember(plan *erasure.Code) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.plans = append(slices.Delete(w.plans, 0, max(len(w.plans)-maxPlans+1, 0)), erasure.NewFeed(plan))
}

// code returns the code of the order, from here or from a server that the order names.
func (j *job) code() (*erasure.Code, error) {
	code, err := j.Code(j.volumeID(), j.order.Code)
	if err == nil {
		return code, nil
	}
	for _, server := range append([]string{j.order.Source}, j.order.Holders...) {
		if server == "" || j.network.Near(server) {
			continue
		}
		code, failed := j.askCode(server)
		if failed == nil {
			return code, nil
		}
		err = errors.Join(err, failed)
	}
	return nil, err
}

func (j *job) askCode(server string) (*erasure.Code, error) {
	ctx, cancel := context.WithTimeout(j.ctx, readTimeout)
	defer cancel()
	code := new(erasure.Code)
	path := fmt.Sprintf("%s?volumeId=%d&code=%d", wire.PathCode, j.order.ID, j.order.Code)
	if err := j.node.Client.GetJSON(ctx, j.node.AddressOf(replication.Server(server)), path, code); err != nil {
		return nil, err
	}
	if code.Volume != j.volumeID() || code.ID != j.order.Code {
		return nil, fmt.Errorf("%s describes another code", server)
	}
	return code, code.Check()
}

// reader returns a reader of the shards that the order names.
func (j *job) reader(cold bool) (*erasure.Reader, error) {
	code, err := j.code()
	if err != nil {
		return nil, err
	}
	if len(j.order.Holders) > code.Shards() || j.order.Number < 0 || j.order.Number >= code.Shards() {
		return nil, fmt.Errorf("the order does not fit the scheme %s", code.Scheme)
	}
	return &erasure.Reader{Code: code, Holders: j.order.Holders, Network: j.peers(cold)}, nil
}
