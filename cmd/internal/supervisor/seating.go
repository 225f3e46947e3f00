package supervisor

import (
	"context"
	"errors"
	"time"

	"weed/client"
)

// seating gathers the view of the seats, and takes the steps that decide returns.
type seating struct {
	*machine
	children *children

	// The step of the last round, since when it has been the same, and whether the log has explained it.
	last      step
	since     time.Time
	explained bool
}

func (s *seating) look(ctx context.Context) *view {
	v := &view{hasPeers: len(s.Peers) > 0, hasSpare: s.Disks.HasSpare(), moveAfter: s.MoveAfter, hasLeftovers: s.Disks.HasLeftovers()}
	due := false
	for number := range s.Disks.Seats {
		v.seats = append(v.seats, s.seatAt(number))
		due = due || v.isDue(number)
	}
	if due {
		v.groups = s.askGroups(ctx)
	}
	v.ownSynced = v.hasLeftovers && s.areSynced(ctx, s.ownMasters())
	v.peersSynced = v.shrinks() && s.areSynced(ctx, append(s.ownMasters()[:1], s.Peers...))
	return v
}

func (s *seating) seatAt(number int) seat {
	j, id := &s.children.seats[number], s.Disks.Seats[number].Disk
	seen := seat{address: s.Seats[number].Address, runs: j.process != nil, retired: j.said() == seatRetired, hasLeft: j.said() == seatHasLeft}
	switch i := s.Disks.Ordinal(id); {
	case id == "":
		seen.disk = diskNotYet
	case i < 0:
		seen.disk = diskGone
	case s.Disks.Status(i).State.Broken():
		seen.disk, seen.brokenFor = diskBroken, s.Disks.BrokenFor(i)
	case !s.Disks.Status(i).State.Writable():
		seen.disk = diskFull
	}
	return seen
}

func (s *seating) take(ctx context.Context, next step) {
	if next != s.last {
		s.last, s.since, s.explained = next, time.Now(), false
	}
	switch next.do {
	case nothing:
	case renew:
		s.children.seats[next.seat].stop(evictTime)
		s.Disks.Renew(ctx, next.seat)
	case move:
		s.Disks.Move(ctx, next.seat)
	case leave:
		s.children.seats[next.seat].process.Poke()
	case drop:
		s.dropLast(ctx)
	case sweep:
		s.Disks.Sweep(ctx)
	case awaitDisks, awaitLeader, awaitFetch:
		s.explained = s.explained || s.explain(next)
	}
}

// explain logs why nothing is done, and reports whether it has. No master can say it while a majority is missing.
func (s *seating) explain(wait step) bool {
	const advice = "If they are lost permanently, stop the server, and see weed help recover"
	switch address := s.Seats[wait.seat].Address; {
	case wait.do == awaitDisks:
		s.Log.Error("too many of the disks with the metadata are out of service: bring them back. Empty disks do not help. " + advice)
	case time.Since(s.since) < explainAfter:
		return false
	case wait.do == awaitLeader:
		s.Log.Error("a master and its copy of the metadata keep their disk, because "+wait.about+" would have no leader without them: "+
			"bring the missing disks or machines back. "+advice, "master", address)
	default:
		s.Log.Info("a master and its copy of the metadata move when another has fetched its state", "master", address, "other", wait.about)
	}
	return true
}

// explainAfter is longer than the election after a start, which is no trouble.
const explainAfter = 10 * time.Second

// dropLast gives up the last seat. After a failure the next round decides again.
func (s *seating) dropLast(ctx context.Context) {
	last := len(s.Disks.Seats) - 1
	within, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	if err := s.client.RemoveMaster(within, s.Seats[last].Address); err != nil && !errors.Is(err, client.ErrNotFound) {
		return
	}
	s.Log.Info("the other machines have the metadata, so this machine keeps one copy less", "copies", last)
	s.Disks.Clustered = true
	s.Disks.Drop(last)
	s.Disks.Save(ctx)
	s.children.seats[last].stop(evictTime)
	s.children.seats = s.children.seats[:last]
}
