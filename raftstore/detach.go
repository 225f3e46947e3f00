package raftstore

import (
	"context"
	"encoding/hex"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
)

// The directories of a stopped cluster can be copied, and the copies detached from the original. Each copy gets the same new origin, so the
// two clusters refuse each other's traffic. The logs may differ, as after any stop, and still name the addresses of the original. So the
// copies start like a cluster whose members all have new addresses (regroup.go). Until they have a leader, they connect to no recorded
// address that the operator has not named again.

// Detach makes the directory of a stopped server part of the cluster with another origin. It brings machine, which must be empty, to all
// that the directory knows, and then calls change. That function must change the machines of all members in the same way. Its error leaves
// the directory as it was, and is returned. Members without a vote are forgotten: they ask to be added when they start.
//
// Errors: ErrNoState, ErrInUse, ErrFormat, that of change, or those of the disk.
func Detach(dir string, logger *slog.Logger, machine StateMachine, origin [16]byte, change func() error) error {
	return withStopped(dir, logger, machine, false, func(d *disk, found Remains) error {
		return d.rewrite(found.ID, found.Voters, logger, machineAdapter{machine}, func() error {
			if err := change(); err != nil {
				return err
			}
			return d.detach(dir, found, origin)
		})
	})
}

// DetachOnDisk is Detach for a DiskMachine, whose state and log it leaves unchanged. It does nothing if the directory has got that origin
// before, or an origin that was recovered from it.
//
// Errors: ErrNoState, ErrDamaged, ErrFormat, or those of the disk.
func DetachOnDisk(dir string, logger *slog.Logger, machine DiskMachine, origin [16]byte) (err error) {
	_, d, err := openOnDisk(DiskConfig{Config: Config{Dir: dir}}, machine)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.close()) }()
	found, err := d.remains(dir, logger)
	if err != nil {
		return err
	}
	if old, err := d.origin(); err != nil || [8]byte(old[:8]) == [8]byte(origin[:8]) {
		return err
	}
	return d.detach(dir, found, origin)
}

// detach writes the origin last, so that an interrupted call can be repeated.
func (d *disk) detach(dir string, found Remains, o origin) error {
	err := errors.Join(d.writeAddresses(dir, forgottenName, append(slices.Clone(found.Members), found.ID)), removeAddresses(dir, formerName),
		d.setFounders([]string{hex.EncodeToString(o[:])}))
	if err != nil {
		return err
	}
	return d.setOrigin(o)
}

// forgotten keeps a detached directory away from the members of its original.
type forgotten struct {
	part
	addresses atomic.Pointer[[]string] // nil unless the directory was detached, and its new cluster has not had a leader yet
}

// load reports whether the directory was just detached. The error is an *OriginalPeerError if the peers name a member of the original.
func (f *forgotten) load(ctx context.Context, owner string) (detached bool, _ error) {
	addresses, err := readAddresses(f.cfg.Dir, forgottenName)
	if err != nil || len(addresses) == 0 {
		return false, err
	}
	for _, peer := range f.peers {
		isPeer := func(address string) bool { return f.resolver.same(ctx, peer, address) }
		// A copy that has kept its own address runs in a network of its own, where the other addresses lead to copies too.
		if owner != f.cfg.ID && !f.store.mover.isOwn(peer) && slices.ContainsFunc(addresses, isPeer) {
			return true, &OriginalPeerError{Dir: f.cfg.Dir, Peer: peer}
		}
		addresses = slices.DeleteFunc(addresses, isPeer)
	}
	addresses = slices.DeleteFunc(addresses, f.store.mover.isOwn)
	f.addresses.Store(&addresses)
	return true, nil
}

var errForgotten = errors.New("the address belongs to the cluster that this directory was detached from")

// check refuses a connection to a member of the original.
func (f *forgotten) check(address string) error {
	if addresses := f.addresses.Load(); addresses != nil && slices.Contains(*addresses, address) {
		return &net.OpError{Op: "dial " + address, Err: errForgotten}
	}
	return nil
}

// clear is called when the configuration has the addresses of the new cluster.
func (f *forgotten) clear() error {
	if f.addresses.Load() == nil {
		return nil
	}
	if err := removeAddresses(f.cfg.Dir, forgottenName); err != nil {
		return err
	}
	f.addresses.Store(nil)
	return nil
}
