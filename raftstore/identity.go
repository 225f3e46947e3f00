package raftstore

import (
	"encoding/hex"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	diskstate "weed/internal/disk"
)

// identity tells clusters apart. The origin alone can't: it follows from the founders' addresses, so all clusters that were founded on the
// default ports share it. The founders' incarnations are random.
type identity struct {
	// Origin is in hex, and empty for a server that is part of no cluster.
	Origin string `json:"origin,omitempty"`
	// Founders are the incarnations that a founder saw empty before it bootstrapped. Up to 0.6.0, servers report them only until the first election.
	Founders []string `json:"founders,omitempty"`
}

// hasOtherFounders reports whether two servers are known to stem from separate bootstraps. The lists of one cluster may differ, but each
// is a majority of the same peers, so they overlap. A founder that a later bootstrap has bypassed counts as a stranger.
func (i identity) hasOtherFounders(other identity) bool {
	shared := func(founder string) bool { return slices.Contains(other.Founders, founder) }
	return len(i.Founders) > 0 && len(other.Founders) > 0 && !slices.ContainsFunc(i.Founders, shared)
}

func (i identity) sameCluster(other identity) bool {
	return i.Origin == other.Origin && !i.hasOtherFounders(other)
}

func otherCluster(address string) error {
	return fmt.Errorf("%s belongs to another cluster", address)
}

// identityKeeper knows this server's identity without waiting for the disk.
type identityKeeper struct {
	part
	founders atomic.Pointer[[]string] // set before Raft starts
}

func (k *identityKeeper) load() error {
	founders, err := k.store.disk.founders()
	k.founders.Store(&founders)
	return err
}

func (k *identityKeeper) own() identity {
	o := k.store.stream.origin.Load()
	if o == nil {
		return identity{}
	}
	return identity{hex.EncodeToString(o[:]), *k.founders.Load()}
}

// setFounders must be called before the server gets its origin.
func (k *identityKeeper) setFounders(founders []string) error {
	k.founders.Store(&founders)
	return k.store.disk.setFounders(founders)
}

// learnFounders is for a server that joined under an earlier release, and so got no founders. It takes the leader's list.
func (k *identityKeeper) learnFounders(founders []string) {
	known := k.founders.Load()
	if len(*known) > 0 || len(founders) == 0 || !k.founders.CompareAndSwap(known, &founders) {
		return
	}
	k.store.background.Go(func() { // the roll call never waits for the disk
		if err := k.store.health.call(diskstate.Write, func() error { return k.store.disk.setFounders(founders) }); err != nil {
			k.logger.Warn("raft: the founders of the cluster were not recorded: the next start tries again", "error", err)
		}
	})
}

// verify fails if the server at an address has other founders. It needs a request of its own, because a connection of Raft carries only
// the origin, and earlier releases accept nothing else there.
func (k *identityKeeper) verify(address string, timeout time.Duration) error {
	own := k.own()
	if len(own.Founders) < 2 { // a single founder draws a random origin
		return nil
	}
	conn, err := k.store.stream.dialChannel(address, channelAdmit, timeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(timeout))
	reply, err := roundTrip(conn, &admitRequest{Op: opHello, From: k.cfg.ID, Version: LatestVersion})
	if err == nil && own.hasOtherFounders(reply.identity) {
		return otherCluster(address)
	}
	return err
}
