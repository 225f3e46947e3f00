package raftstore

import (
	"errors"
	"fmt"
	"strings"
)

var (
	// ErrNotLeader is the kind of *NotLeaderError: another server leads, and nothing was proposed.
	ErrNotLeader = errors.New("not the leader")
	// ErrNoLeader says that no leader is known at the moment. Nothing was proposed; try again soon.
	ErrNoLeader = errors.New("no leader at the moment")
	// ErrOutcomeUnknown says that the command may or may not be applied, now or later.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrClosed is returned by every method after Close.
	ErrClosed = errors.New("raft store is closed")
	// ErrInUse says that another process has the directory open.
	ErrInUse = errors.New("directory is in use by another process: stop it or choose another directory")
	// ErrFormat says that the directory may hold commands that this program does not know.
	ErrFormat = errors.New("a later release has written it")
	// ErrAddressChanged is the kind of *AddressChangedError.
	ErrAddressChanged = errors.New("advertised address has changed")
	// ErrDamaged says that the directory has lost something that was durable. The server has to start again empty.
	ErrDamaged = errors.New("raft's directory is damaged")
	// ErrTwoStates says that a server with a state of its own has met another state. The two are never merged.
	ErrTwoStates = errors.New("two servers hold data")
	// ErrSuperseded says that the cluster was given up, and a new one was made of a survivor.
	ErrSuperseded = errors.New("the group was replaced by a recovered group")
	// ErrConfig is the kind of every complaint about a Config.
	ErrConfig = errors.New("invalid configuration")
)

// NotLeaderError names the server that leads. It matches ErrNotLeader.
type NotLeaderError struct {
	Leader string // advertised host:port
}

func (e *NotLeaderError) Error() string { return "not the leader: ask " + e.Leader }

// Is makes errors.Is(err, ErrNotLeader) true.
func (e *NotLeaderError) Is(target error) bool { return target == ErrNotLeader }

// AddressChangedError says that the directory belongs to a member of a cluster under another address. It
// matches ErrAddressChanged.
type AddressChangedError struct {
	Dir     string
	Old     string   // address under which the directory was last used, "" if unknown
	New     string   // address now advertised
	Members []string // configuration found in the directory
}

func (e *AddressChangedError) Error() string {
	return fmt.Sprintf("%s belongs to %s of the cluster [%s], but %s is advertised now: "+
		"advertise the old address again, or list the other masters as peers, so that they put the new address in the "+
		"place of the old one",
		e.Dir, orUnknown(e.Old), strings.Join(e.Members, " "), e.New)
}

// Is makes errors.Is(err, ErrAddressChanged) true.
func (e *AddressChangedError) Is(target error) bool { return target == ErrAddressChanged }

func orUnknown(address string) string {
	if address == "" {
		return "an unknown member"
	}
	return address
}

// CopyError says that a directory is a copy of the directory of a running server.
type CopyError struct {
	Dir string
	Of  string // the address of the original
}

func (e *CopyError) Error() string {
	return fmt.Sprintf("%s is a copy of the directory of the server at %s, which is running", e.Dir, e.Of)
}

// OriginalPeerError says that the peers of a detached directory name a member of the cluster that it was copied from.
type OriginalPeerError struct {
	Dir  string
	Peer string
}

func (e *OriginalPeerError) Error() string {
	return fmt.Sprintf("%s was detached from its original, but the peers still name %s, which is a member of the original", e.Dir, e.Peer)
}
