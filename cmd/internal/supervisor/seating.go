package supervisor

import (
	"context"
	"errors"
	"time"

	"weed/client"
	"weed/internal/http/httpx"
	"weed/internal/wire"
)

// seating gathers the view of the seats, and takes the steps that decide returns.
type seating struct {
	*machine
	children *children
	wish     wish

	// The step of the last round, since when it has been the same, and whether the log has explained it.
	last      step
	since     time.Time
	explained bool
}

func (s *seating) look(ctx context.Context) *view {
	v := &view{wanted: s.wish.seats(ctx, s.machine), hasPeers: len(s.Peers) > 0, hasSpare: s.Disks.HasSpare(), moveAfter: s.MoveAfter,
		hasFastSpare: s.Disks.HasFastSpare(fastAfter * s.MoveAfter), hasLeftovers: s.Disks.HasLeftovers(), layoutSaved: s.Disks.SeatsHaveLayout()}
	v.hasAmpleSpare = s.Disks.AmpleSpares() > 0
	var staying []string
	for number := range s.Disks.Seats {
		seen := s.seatAt(number)
		if v.seats = append(v.seats, seen); number < v.wanted && seen.disk != diskNotYet {
			staying = append(staying, seen.address)
		}
	}
	for number := range v.seats {
		if v.groups == nil && v.isDue(number) {
			v.groups = s.askGroups(ctx)
		}
	}
	v.ownSynced = v.hasLeftovers && s.areSynced(ctx, s.ownMasters(), wholeMachine)
	v.peersSynced = v.hasPeers && v.shrinks() && s.areSynced(ctx, append(s.ownMasters()[:1], s.Peers...), wholeMachine)
	// The turn comes before the check, so the check sees a move that another machine has begun in its own turn.
	next, asked := v.optionalStep(), time.Now()
	v.hasTurn = next.do == move && (!v.hasPeers || s.takeTurn(ctx))
	v.seatsSynced = (next.do != nothing || !v.hasPeers && v.shrinks()) && s.areSynced(ctx, append(staying, s.Peers...), seatOnly)
	v.hasTurn = v.hasTurn && time.Since(asked) < wire.SeatTurnTime/2
	return v
}

// fastAfter is for how many times MoveAfter a fast directory that was broken must work before a seat returns to it.
const fastAfter = 10

func (s *seating) seatAt(number int) seat {
	j, id := &s.children.seats[number], s.Disks.Seats[number].Disk
	seen := seat{address: s.Seats[number].Address, runs: j.process != nil, retired: j.said() == seatRetired, hasLeft: j.said() == seatHasLeft,
		settled: s.Disks.Seats[number].Settled > 0, outdated: len(s.Peers) == 0 && j.process != nil && j.seats != len(s.Disks.Seats)}
	if i := s.Disks.Ordinal(id); i >= 0 {
		seen.fast, seen.drained = s.Disks.IsFast(i), s.Disks.IsDrained(i)
	}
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
	case grow:
		s.explained = s.grow(ctx) || s.explained
	case restart:
		s.children.seats[next.seat].stop(evictTime)
	case settle:
		s.Disks.Settle(ctx)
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

// grow adds the seats that the machine lacks, if their ports are free. It reports whether it has logged a refusal.
func (s *seating) grow(ctx context.Context) (explained bool) {
	for _, port := range s.Seats[len(s.Disks.Seats):s.wish.count] {
		ln, err := httpx.Listen(port.Bind)
		if err != nil {
			if !s.explained {
				s.Log.Error("the metadata can't get more copies, because each needs a port: free that port, or choose another -master.port", "error", err)
			}
			return true
		}
		_ = ln.Close() // nobody has connected
	}
	s.Log.Info("the masters and the metadata get more copies, one after the other", "copies", s.wish.count)
	s.Disks.AddSeats(s.wish.count)
	s.Disks.Save(ctx)
	s.children.seats = append(s.children.seats, make([]job, s.wish.count-len(s.children.seats))...)
	return false
}

// dropLast gives up the last seat. After a failure the next round decides again.
func (s *seating) dropLast(ctx context.Context) {
	last := len(s.Disks.Seats) - 1
	within, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	if err := s.client.RemoveMaster(within, s.Seats[last].Address); err != nil && !errors.Is(err, client.ErrNotFound) {
		return
	}
	s.Log.Info("this machine keeps one copy less of the masters' state and of the metadata", "copies", last)
	s.Disks.Clustered = s.Disks.Clustered || len(s.Peers) > 0
	s.Disks.Drop(last)
	s.Disks.Save(ctx)
	s.children.seats[last].stop(evictTime)
	s.children.seats = s.children.seats[:last]
}
