package raftstore

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"weed/internal/task/pause"
)

// A directory that starts at a new address has either moved, or is a copy of a directory that is still in use. A copy must not join the
// cluster of its original, and must not lead a cluster of its own with the original's records.
//
// So such a server first probes its former address. Until the result is known it only responds to other servers' probes: it exchanges no
// Raft traffic, and does not count as a leader. The server has moved if the former address refuses the connection, leads to this server or
// to an unrelated one, or stays silent for Config.MoveTimeout. The address stays on disk until then, so a refused copy is refused again.

// maxFormerAddresses bounds the addresses that a directory keeps while its moves are not confirmed.
const maxFormerAddresses = 4

// mover tells a directory that has moved from a copy.
type mover struct {
	part
	former    []string      // the addresses to probe; set before Raft starts
	verified  chan struct{} // closed when the directory is known not to be a copy
	unsettled atomic.Bool   // see Store.Moved
	refuse    func(error)
}

func newMover(p part) *mover {
	var once sync.Once
	return &mover{part: p, verified: make(chan struct{}), refuse: func(err error) { once.Do(func() { p.cfg.Refused(err) }) }}
}

// load records the address under which the directory was last used, before that address is replaced.
func (m *mover) load(owner string) (err error) {
	if m.former, err = readAddresses(m.cfg.Dir, formerName); err != nil {
		return err
	}
	if owner != "" && owner != m.cfg.ID && !slices.Contains(m.former, owner) {
		m.former = append(m.former[max(len(m.former)+1-maxFormerAddresses, 0):], owner)
		err = m.store.disk.writeAddresses(m.cfg.Dir, formerName, m.former)
	}
	m.unsettled.Store(slices.ContainsFunc(m.former, func(former string) bool { return !slices.Contains(m.cfg.Seat.Addresses, former) }))
	return err
}

func (m *mover) isVerified() bool { return isClosed(m.verified) }

// whenVerified calls start unless the directory is a copy. It returns at once if it has to probe.
func (m *mover) whenVerified(ctx context.Context, members []string, start func()) {
	if len(m.former) == 0 {
		close(m.verified)
		start()
		return
	}
	m.store.background.Go(func() {
		if err := m.probeAll(ctx, m.addresses(members)); err != nil {
			m.refuse(err)
			return
		}
		if ctx.Err() != nil {
			return
		}
		close(m.verified)
		start()
		m.store.announce()
		if m.store.onDisk == nil && m.unsettled.Load() { // the owner of a StateMachine confirms the move, after it has reviewed its records
			return
		}
		if err := m.store.ConfirmMove(); err != nil {
			m.logger.Warn("raft: the next start probes the former address again", "error", err)
		}
	})
}

// addresses returns the addresses at which the original of a copy would run. With several seats on a machine, the original of this seat
// may be down while the other seats run.
func (m *mover) addresses(members []string) []string {
	all := slices.Clone(m.former)
	for _, member := range members {
		sameHost := func(former string) bool { return hostOf(former) == hostOf(member) }
		if m.cfg.Seat.Machine != "" && slices.ContainsFunc(m.former, sameHost) && !slices.Contains(all, member) {
			all = append(all, member)
		}
	}
	return slices.DeleteFunc(all, m.isOwn)
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

// isOwn reports whether an address is advertised by this server, or by another seat of its machine.
func (m *mover) isOwn(address string) bool {
	return address == m.cfg.ID || slices.Contains(m.cfg.Seat.Contacts, address)
}

// probeAll probes addresses concurrently. It returns a *CopyError if the original runs at one of them.
func (m *mover) probeAll(ctx context.Context, addresses []string) error {
	ctx, cancel := context.WithTimeout(ctx, m.cfg.MoveTimeout)
	defer cancel()
	errs := make([]error, len(addresses))
	var probes sync.WaitGroup
	for i, address := range addresses {
		probes.Go(func() {
			if errs[i] = m.probe(ctx, address); errs[i] != nil {
				cancel()
			}
		})
	}
	probes.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// probe repeats its request while the address is silent, until ctx ends.
func (m *mover) probe(ctx context.Context, address string) error {
	for logged := false; ; logged = true {
		reply, err := m.store.messenger.ask(ctx, address, opHello)
		if err == nil {
			return m.checkResponder(ctx, address, &reply)
		}
		name, isLookup := errors.AsType[*net.DNSError](err)
		if errors.Is(err, syscall.ECONNREFUSED) || isLookup && name.IsNotFound || !isNetworkError(err) {
			return nil
		}
		if !pause.For(ctx, m.cfg.Timeouts.Heartbeat/2) {
			return nil
		}
		if !logged {
			m.logger.Info("raft: this "+m.words.server+" has a new address, and waits to see whether it is a copy of a server at its former address",
				"former", address, "timeout", m.cfg.MoveTimeout)
		}
	}
}

// checkResponder returns a *CopyError if this directory has a new address, and a response comes from its original.
func (m *mover) checkResponder(ctx context.Context, address string, reply *admitReply) error {
	if len(m.former) == 0 || m.isOwn(reply.ID) {
		return nil
	}
	sameCluster := m.store.identity.own().sameCluster(reply.identity)
	sameMachine := m.cfg.Seat.Machine != "" && reply.Machine == m.cfg.Seat.Machine
	// The original may have got a new directory since the copy was made. But members may also swap addresses, and then the peers name the
	// server that responds, unless one of the two never votes.
	inPlace := slices.Contains(m.former, address) && !reply.NeverVotes && !m.cfg.NeverVotes &&
		!slices.ContainsFunc(m.peers, func(peer string) bool { return m.resolver.same(ctx, peer, reply.ID) })
	if reply.Incarnation == m.store.joiner.incarnation || sameCluster && (sameMachine || inPlace) {
		return &CopyError{Dir: m.cfg.Dir, Of: reply.ID}
	}
	return nil
}

// Moved reports whether the directory has got a new address, and ConfirmMove has not been called since. The state of such a server may be
// a copy, whose records describe the servers of the original.
func (s *Store) Moved() bool { return s.mover.unsettled.Load() }

// ConfirmMove ends what Moved reports. After an error, the next start reports the move again.
func (s *Store) ConfirmMove() error {
	s.mover.unsettled.Store(false)
	return s.await(context.Background(), func() error { return removeAddresses(s.cfg.Dir, formerName) })
}
