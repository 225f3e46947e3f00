package registry

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"weed/internal/wire"
)

// StateDisks are the directories that no volume server reports: masters' and filers' directories, and the disks of a machine that are out of service.
type StateDisks struct {
	mu     sync.Mutex
	heard  map[[2]string]stateDisk // by server and directory
	orders map[[2]string]*diskOrder
	// The last report of metadata that needs an SSD.
	outgrown   *wire.Outgrown
	outgrownAt time.Time
}

type stateDisk struct {
	wire.ServerDisk
	at time.Time
}

type diskOrder struct {
	op      string
	command *wire.DiskCommand // nil once it was sent
	outcome chan wire.DiskOutcome
}

// Note takes a report, and returns the command that waits for the disk, or nil.
func (s *StateDisks) Note(r *wire.DiskReport, now time.Time) (command *wire.DiskCommand) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Outgrown != nil {
		s.outgrown, s.outgrownAt = r.Outgrown, now
		return nil
	}
	if s.heard == nil {
		s.heard, s.orders = map[[2]string]stateDisk{}, map[[2]string]*diskOrder{}
	}
	key := [2]string{r.Server, r.Dir}
	delete(s.heard, key)
	order := s.orders[key]
	// A path of -disks whose disk was given up stays out of service, and the next command is likely to replace that disk.
	stays := order != nil && order.op == wire.DiskForget && r.Use != wire.DiskRemoved
	isSettled := r.Outcome != nil && r.Outcome.Refusal == "" && !stays
	if back := r.Role == wire.RoleMachine && (!r.IsBroken() || isSettled); !back && len(s.heard) < maxFronts {
		s.heard[key] = stateDisk{r.ServerDisk, now}
	}
	switch {
	case order == nil:
	case r.Outcome == nil:
		command, order.command = order.command, nil
	case order.command == nil:
		order.outcome <- *r.Outcome
		delete(s.orders, key)
	}
	return command
}

// Order has a machine carry out a command for a disk that it reports itself. ours is false for any other disk.
func (s *StateDisks) Order(ctx context.Context, server string, command wire.DiskCommand) (outcome wire.DiskOutcome, ours bool) {
	key, order := [2]string{server, path.Clean(command.Dir)}, &diskOrder{command.Op, &command, make(chan wire.DiskOutcome, 1)}
	s.mu.Lock()
	ours, busy := s.heard[key].Role == wire.RoleMachine, s.orders[key] != nil
	if ours && !busy {
		s.orders[key] = order
	}
	s.mu.Unlock()
	if !ours || busy {
		return wire.DiskOutcome{Refusal: "another command for this disk is running"}, ours
	}
	ctx, cancel := context.WithTimeout(ctx, wire.DiskOrderTime)
	defer cancel()
	select {
	case outcome = <-order.outcome:
		return outcome, true
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.orders[key] == order {
		delete(s.orders, key)
	}
	return wire.DiskOutcome{Refusal: "its machine has not responded in time: disk.list shows whether the command has taken effect"}, true
}

// List returns the directories that were reported within three heartbeat intervals, sorted by server.
func (s *StateDisks) List(now time.Time, pulse time.Duration) (all []wire.ServerDisk) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.heard, func(_ [2]string, d stateDisk) bool { return now.Sub(d.at) > 3*pulse })
	for _, d := range s.heard {
		all = append(all, d.ServerDisk)
	}
	slices.SortFunc(all, func(a, b wire.ServerDisk) int {
		return cmp.Or(cmp.Compare(a.Server, b.Server), cmp.Compare(a.Dir, b.Dir))
	})
	return all
}

// Outgrown returns a report of metadata that needs an SSD, if there was one within three heartbeat intervals.
func (s *StateDisks) Outgrown(now time.Time, pulse time.Duration) *wire.Outgrown {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.outgrownAt) > 3*pulse {
		return nil
	}
	return s.outgrown
}
