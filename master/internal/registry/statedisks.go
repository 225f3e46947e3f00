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
		s.heard = map[[2]string]stateDisk{}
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

// Next returns a command that waits for one of some servers. The command for a disk that the machine reports goes with that report, whose
// outcome keeps the disk listed.
func (s *StateDisks) Next(servers []string) (next wire.DiskOrder) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, order := range s.orders {
		if order.command != nil && s.heard[key].Role != wire.RoleMachine && slices.Contains(servers, key[0]) {
			next, order.command = wire.DiskOrder{Server: key[0], Command: order.command}, nil
			break
		}
	}
	return next
}

// IsOfMachine reports whether a machine with -disks reports a disk itself.
func (s *StateDisks) IsOfMachine(server, dir string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.heard[[2]string{server, path.Clean(dir)}].Role == wire.RoleMachine
}

// fetchTime is how long a command for a disk in service waits for its machine. A machine of release 0.5.0 gets the command only when it has
// noticed that the disk has left, which may take that long.
const fetchTime = 6 * time.Second

// Order has a machine with -disks carry out a command. taken is false if the machine has neither reported the disk nor fetched the command.
func (s *StateDisks) Order(ctx context.Context, server string, command wire.DiskCommand) (outcome wire.DiskOutcome, taken bool) {
	key, order := [2]string{server, path.Clean(command.Dir)}, &diskOrder{command.Op, &command, make(chan wire.DiskOutcome, 1)}
	if !s.enqueue(key, order) {
		return wire.DiskOutcome{Refusal: "another command for this disk is running"}, true
	}
	defer s.withdraw(key, order, func() bool { return true })
	ctx, cancel := context.WithTimeout(ctx, wire.DiskOrderTime)
	defer cancel()
	for unfetched := time.After(fetchTime); ; {
		select {
		case outcome = <-order.outcome:
			return outcome, true
		case <-unfetched:
			if s.withdraw(key, order, func() bool { return order.command != nil && s.heard[key].Role != wire.RoleMachine }) {
				return outcome, false
			}
		case <-ctx.Done():
			return wire.DiskOutcome{Refusal: "its machine has not responded in time: disk.list shows whether the command has taken effect"}, true
		}
	}
}

func (s *StateDisks) enqueue(key [2]string, order *diskOrder) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.orders[key] != nil {
		return false
	}
	if s.orders == nil {
		s.orders = map[[2]string]*diskOrder{}
	}
	s.orders[key] = order
	return true
}

// withdraw removes an order if a condition holds, which is asked with the mutex held.
func (s *StateDisks) withdraw(key [2]string, order *diskOrder, condition func() bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.orders[key] != order || !condition() {
		return false
	}
	delete(s.orders, key)
	return true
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
