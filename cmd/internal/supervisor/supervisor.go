package node

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"weed/client"
	"weed/cmd/internal/child"
	"weed/cmd/internal/diskset"
	"weed/internal/http/httpx"
	"weed/internal/security/secret"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	superviseEvery = 500 * time.Millisecond
	// drainTime is how long a child may take to finish its requests. A child whose disk has failed gets evictTime.
	drainTime, evictTime = time.Minute, 3 * time.Second
	// maxRestartPause is the longest time between two starts of a child that keeps ending.
	maxRestartPause = 10 * time.Second
	// askTime bounds each question to the masters.
	askTime = 2 * time.Second
)

// A supervisor keeps a volume server running on each disk, and each seat on one of the disks. All its methods run in one goroutine.
type supervisor struct {
	plan   *diskPlan
	set    *diskset.Set
	secret string
	log    *slog.Logger
	client *client.Client
	door   *door // nil with -peers: the seat has the master's port then

	volumes       []job // by ordinal
	seats         []job
	reported      map[string]wire.ServerDisk // the disks that were out of service in the last round
	lacksMajority bool                       // as the log has said
}

// A job is a child that is started again when it ends.
type job struct {
	process *child.Process // nil while none runs
	// about is what the process was started for. A change needs a new process.
	about          string
	path           string // of its disk
	started, retry time.Time
	pause          time.Duration
}

func newSupervisor(p *diskPlan, set *diskset.Set, own *secret.Secret, logger *slog.Logger) (s *supervisor, err error) {
	s = &supervisor{plan: p, set: set, log: logger, volumes: make([]job, len(p.paths)), seats: make([]job, len(set.Seats))}
	if own != nil {
		s.secret = diskset.SecretText(own)
	}
	if p.isLone() {
		s.door = new(door)
		if s.door.listener, err = httpx.Listen(p.master.Bind); err != nil {
			return nil, err
		}
	}
	s.client, err = client.New(client.Config{Masters: p.masters(len(set.Seats)), Trust: p.guard.Peers(), RetryWait: -1})
	return s, err
}

// run returns when ctx has ended and the children have finished their requests.
func (s *supervisor) run(ctx context.Context) error {
	var all sync.WaitGroup
	if s.startChildren(ctx); s.door != nil {
		all.Go(func() { s.door.serve(ctx) })
		all.Go(func() { s.door.follow(ctx, s.client) })
	}
	for pause.For(ctx, superviseEvery) {
		s.set.Refresh(ctx)
		s.moveSeat(ctx)
		s.startChildren(ctx)
		s.reportDisks(ctx)
		s.warnOfMajority()
		s.finishGrowth(ctx)
		if s.set.HasLeftovers() && s.areSynced(ctx, s.plan.masters(len(s.seats))[:len(s.seats)]) {
			s.set.Sweep(ctx)
		}
	}
	var err error
	if s.door != nil {
		err = s.door.listener.Close()
	}
	all.Wait()
	// The masters drain first, because what they have accepted still needs the volumes.
	s.stopAll(s.seats, func(seat int) int { return s.set.Ordinal(s.set.Seats[seat].Disk) })
	s.stopAll(s.volumes, func(i int) int { return i })
	return errors.Join(err, s.client.Close())
}

func (s *supervisor) stopAll(jobs []job, ordinalOf func(int) int) {
	var all sync.WaitGroup
	for k := range jobs {
		patience := drainTime
		if i := ordinalOf(k); i < 0 || s.set.Status(i).State.Broken() {
			patience = evictTime
		}
		all.Go(func() { jobs[k].stop(patience) })
	}
	all.Wait()
}

func (j *job) stop(patience time.Duration) {
	if j.process != nil {
		j.process.Stop(patience)
	}
	*j = job{}
}

// startChildren starts what does not run, and restarts what runs on another disk than it should.
func (s *supervisor) startChildren(ctx context.Context) {
	var running []doorSeat
	for number := range s.seats {
		j := &s.seats[number]
		if j.process != nil && j.process.Said() == seatRetired {
			s.set.Renew(ctx, number)
		}
		seat := s.set.Seats[number]
		if dir := s.set.SeatDir(seat); dir != "" {
			s.keep(j, dir, part{Ordinal: s.set.Ordinal(seat.Disk), Seat: &seatPart{seat, number}})
		} else {
			s.reap(j)
		}
		if j.process != nil {
			running = append(running, doorSeat{s.plan.advertise(s.plan.seatPort(number)), j.process})
		}
	}
	if s.door != nil {
		s.door.offer(running)
	}
	for i := range s.volumes {
		// A volume server that runs looks after its disk itself, and still serves what can be read.
		if j := &s.volumes[i]; s.set.At(i) != "" {
			s.keep(j, s.set.ServerAt(i), part{Ordinal: i})
		} else {
			s.reap(j)
		}
	}
}

// reap notices that a child has ended.
func (s *supervisor) reap(j *job) {
	if j.process == nil {
		return
	}
	if ended, err := j.process.Ended(); ended {
		if j.pause = min(max(2*j.pause, superviseEvery), maxRestartPause); time.Since(j.started) > time.Minute {
			j.pause = 0
		}
		j.process, j.retry = nil, time.Now().Add(j.pause)
		s.log.Error("a process has ended, and is started again when its disk is there", "disk", j.path, "error", err)
	}
}

// keep makes sure that a child runs. about may be unknown at first.
func (s *supervisor) keep(j *job, about string, me part) {
	if j.about != "" && j.about != about {
		j.stop(evictTime)
	}
	if j.about, j.path = about, s.plan.paths[me.Ordinal]; j.process != nil || time.Now().Before(j.retry) {
		s.reap(j)
		return
	}
	me.Machine, me.Secret, me.Seats, me.Disk = s.set.Machine, s.secret, len(s.seats), s.set.At(me.Ordinal)
	var err error
	if j.process, err = s.start(&me); err != nil {
		j.retry = time.Now().Add(maxRestartPause)
		s.log.Error("a process could not be started", "disk", j.path, "error", err)
	}
	j.started = time.Now()
}

func (s *supervisor) start(me *part) (*child.Process, error) {
	text, err := json.Marshal(me)
	if err != nil {
		return nil, err
	}
	// The parent opens a seat's port, so that it can take the port back from a process that is stuck in its disk.
	var port *net.TCPListener
	if me.Seat != nil {
		ln, err := httpx.Listen(s.plan.listen(s.plan.seatPort(me.Seat.Number)))
		if err != nil {
			return nil, err
		}
		port, _ = ln.(*net.TCPListener) // it always is one
	}
	return child.Start(string(text), port)
}

// moveSeat gives a seat whose disk is gone another disk, if the other masters have a leader.
func (s *supervisor) moveSeat(ctx context.Context) {
	seat := s.set.Homeless(s.plan.moveAfter())
	if seat < 0 {
		return
	}
	others := slices.Delete(s.plan.masters(len(s.seats)), seat, seat+1)
	if slices.ContainsFunc(others, func(address string) bool {
		within, cancel := context.WithTimeout(ctx, askTime)
		defer cancel()
		status, err := s.client.MasterStatus(within, address)
		return err == nil && status.IsLeader
	}) {
		s.set.Move(ctx, seat)
	}
}

// areSynced reports whether the cluster can count on some masters and their copies of the metadata, and on all copies of the volumes.
func (s *supervisor) areSynced(ctx context.Context, masters []string) bool {
	return !slices.ContainsFunc(masters, func(address string) bool {
		within, cancel := context.WithTimeout(ctx, askTime)
		defer cancel()
		return s.client.GetJSON(within, address, "/cluster/synced", nil) != nil
	})
}

// finishGrowth ends the step from one machine to several: when all peers vote, the machine gives up all its seats but the first.
// A seat leaves both groups before it stops, so no majority depends on a seat that is gone. After a restart it joins again, and leaves again.
func (s *supervisor) finishGrowth(ctx context.Context) {
	last := len(s.seats) - 1
	if s.plan.isLone() || last == 0 {
		return
	}
	j := &s.seats[last]
	if left := j.process != nil && j.process.Said() == seatHasLeft; !left {
		if !s.areSynced(ctx, s.plan.peers) {
			return
		}
		// The metadata group removes a seat without a disk by itself, because -peers does not name it.
		if i := s.set.Ordinal(s.set.Seats[last].Disk); j.process != nil && i >= 0 && s.set.Status(i).State.Writable() {
			j.process.Poke()
			return
		}
	}
	within, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	if err := s.client.RemoveMaster(within, s.plan.advertise(s.plan.seatPort(last))); err != nil && !errors.Is(err, client.ErrNotFound) {
		return
	}
	s.log.Info("the other machines have the metadata, so this machine keeps one copy less", "copies", last)
	s.set.Clustered = true
	s.set.Drop(last)
	s.set.Save(ctx)
	j.stop(evictTime)
	s.seats = s.seats[:last]
}
