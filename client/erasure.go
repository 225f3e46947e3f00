package client

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// The states of an ErasureVolume.
const (
	ErasureCopies   = "copies"   // an ordinary volume
	ErasureEncoding = "encoding" // sealed, and on its way to shards
	ErasureCoded    = "coded"    // its members read from shards
	ErasureDecoding = "decoding" // on its way back to copies
)

// ErasureStatus is how erasure coding stands. A policy is off, copies, auto, or a scheme such as 4+2.
type ErasureStatus struct {
	Default      string            `json:"default"`        // the policy of collections that have none
	AfterSeconds int64             `json:"afterSeconds"`   // without a write, before a volume that is not full is encoded
	Collections  map[string]string `json:"collections"`    // policies by collection
	Volumes      []ErasureVolume   `json:"volumes"`        // those that are coded, or that a policy or a wish concerns
	Next         uint32            `json:"next,omitempty"` // the id at which the list goes on, 0 at its end
	Sets         []ErasureSet      `json:"sets,omitempty"`
}

// ErasureSet is how the volumes stand that hold the stripes of large objects together.
type ErasureSet struct {
	VolumeID    uint32 `json:"volumeId"` // the first of their consecutive ids
	Volumes     int    `json:"volumes"`
	Intact      int    `json:"intact"` // among Volumes
	Collection  string `json:"collection"`
	Size        uint64 `json:"size"`  // of the live data, in bytes
	State       string `json:"state"` // open, closed or dissolving
	Scheme      string `json:"scheme"`
	Replication string `json:"replication"` // that the operator has asked for
	Margin      int    `json:"margin"`      // as for an ErasureVolume
	Doing       string `json:"doing,omitempty"`
	Reason      string `json:"reason,omitempty"` // why it is degraded
	// DissolveSeconds estimates how long it takes to store its data in another form, on busy spinning disks.
	DissolveSeconds int64 `json:"dissolveSeconds"`
}

// ErasureVolume is how the erasure coding of one volume stands.
type ErasureVolume struct {
	VolumeID    uint32   `json:"volumeId"`
	Collection  string   `json:"collection"`
	Size        uint64   `json:"size"` // of its log, in bytes
	State       string   `json:"state"`
	Policy      string   `json:"policy"`      // in force
	Wish        string   `json:"wish"`        // the volume's own policy, or inherit
	Replication string   `json:"replication"` // that the operator has asked for
	Members     []string `json:"members"`     // servers with its index
	Scheme      string   `json:"scheme,omitempty"`
	// Margin is how many more servers may be lost. If it is negative, some blobs can't be read.
	Margin int            `json:"margin"`
	Shards []ErasureShard `json:"shards"`

	Doing   string `json:"doing,omitempty"`   // the step in progress
	Bytes   int64  `json:"bytes,omitempty"`   // that this step has worked through
	Waits   string `json:"waits,omitempty"`   // why no step is in progress
	Failure string `json:"failure,omitempty"` // of a step that is tried again
	Reason  string `json:"reason,omitempty"`  // why it lacks shards, and what helps
}

// ErasureShard is a shard of a volume. Data shards have the lowest numbers.
type ErasureShard struct {
	Number int    `json:"number"`
	Server string `json:"server"` // host:port; "" if no server is known to have it
	State  string `json:"state"`  // intact, damaged, missing, down, or unknown for a moment
	Bytes  int64  `json:"bytes"`
}

// Missing reports whether the shard is known to be damaged, missing or on a server that is down.
func (s ErasureShard) Missing() bool { return s.State != "intact" && s.State != "unknown" }

// MissingShards counts the shards that are Missing.
func (v *ErasureVolume) MissingShards() (n int) {
	for _, s := range v.Shards {
		if s.Missing() {
			n++
		}
	}
	return n
}

// Parity returns how many shards the volume's scheme may lose, 0 without a scheme.
func (v *ErasureVolume) Parity() int {
	_, text, _ := strings.Cut(v.Scheme, "+")
	parity, _ := strconv.Atoi(text)
	return parity
}

// AttachErasure sets Erasure of the volumes that are Sealed. The volumes must be in the order of their ids. Errors: ErrUnavailable.
func (c *Client) AttachErasure(ctx context.Context, volumes []Volume) error {
	var page ErasureStatus
	for i, asked := 0, false; i < len(volumes); i++ {
		v := &volumes[i]
		if !v.Sealed {
			continue
		}
		if !asked || page.Next != 0 && v.ID >= page.Next {
			page, asked = ErasureStatus{}, true
			if err := c.askMaster(ctx, fmt.Sprint("/vol/erasure?from=", v.ID), &page); err != nil {
				return fmt.Errorf("get the status of erasure coding: %w", err)
			}
		}
		if at, ok := slices.BinarySearchFunc(page.Volumes, v.ID, func(e ErasureVolume, id uint32) int { return cmp.Compare(e.VolumeID, id) }); ok {
			v.Erasure = &page.Volumes[at]
		}
	}
	return nil
}

// Erasure returns how erasure coding stands: for one volume, or for all with id 0. Errors: ErrNotFound when there is no such volume,
// ErrUnavailable.
func (c *Client) Erasure(ctx context.Context, id uint32) (ErasureStatus, error) {
	var all []ErasureVolume
	var sets []ErasureSet
	query := ""
	if id != 0 {
		query = fmt.Sprint("?volumeId=", id)
	}
	for {
		var status ErasureStatus
		if err := c.askMaster(ctx, "/vol/erasure"+query, &status); err != nil {
			return ErasureStatus{}, fmt.Errorf("get the status of erasure coding: %w", err)
		}
		if all, sets = append(all, status.Volumes...), append(sets, status.Sets...); status.Next == 0 {
			status.Volumes, status.Sets = append(status.Volumes[:0], all...), sets
			return status, nil
		}
		query = fmt.Sprint("?from=", status.Next)
	}
}

// SetVolumeErasure gives one volume a policy: auto or a scheme encodes it now, copies turns it back, and inherit leaves it to its
// collection. The masters do the work in the background. Errors: ErrNotFound when there is no such volume, ErrUnavailable, a
// *StatusError that says why the scheme does not fit.
func (c *Client) SetVolumeErasure(ctx context.Context, id uint32, policy string) error {
	if err := c.tellMaster(ctx, "/vol/erasure/set?"+url.Values{"volumeId": {fmt.Sprint(id)}, "policy": {policy}}.Encode(), nil); err != nil {
		return fmt.Errorf("set the erasure coding of volume %d: %w", id, err)
	}
	return nil
}

// SetCollectionErasure gives a collection a policy, or with inherit the masters' default. Errors: ErrUnavailable, a *StatusError that
// says why the scheme does not fit.
func (c *Client) SetCollectionErasure(ctx context.Context, collection, policy string) error {
	if err := c.tellMaster(ctx, "/vol/erasure/set?"+url.Values{"collection": {collection}, "policy": {policy}}.Encode(), nil); err != nil {
		return fmt.Errorf("set the erasure coding of collection %q: %w", collection, err)
	}
	return nil
}

// MoveShard has the masters move a shard of a volume to a server. Like MoveVolume, it is to be called until it is Done. Errors: those
// of MoveVolume.
func (c *Client) MoveShard(ctx context.Context, id uint32, number int, to string) (Copying, error) {
	return c.copying(ctx, "move a shard of", "/vol/erasure/move", id, url.Values{"shard": {fmt.Sprint(number)}, "to": {to}})
}

// ShardMove is a step of PlanShardBalance.
type ShardMove struct {
	VolumeID uint32 `json:"volumeId"`
	Shard    int    `json:"shard"`
	From     string `json:"from"`
	To       string `json:"to"`
}

// PlanShardBalance asks the masters for the moves after which the servers hold shards in proportion to their slots. Nothing is moved.
func (c *Client) PlanShardBalance(ctx context.Context) ([]ShardMove, error) {
	var answer struct {
		Moves []ShardMove `json:"shardMoves"`
	}
	if err := c.askMaster(ctx, "/vol/balance?shards=true", &answer); err != nil {
		return nil, fmt.Errorf("plan moves of shards: %w", err)
	}
	return answer.Moves, nil
}
