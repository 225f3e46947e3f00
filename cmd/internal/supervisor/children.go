package supervisor

import (
	"encoding/json"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weed/cmd/internal/child"
	"weed/internal/http/httpx"
)

const (
	// drainTime is how long a child may take to finish its requests. A child whose disk has failed gets evictTime.
	drainTime, evictTime = time.Minute, 3 * time.Second
	// maxRestartPause is the longest time between two starts of a child that keeps ending.
	maxRestartPause = 10 * time.Second
)

// children keeps the processes of a machine in line with its layout.
type children struct {
	*machine
	door    door
	volumes []job // by ordinal
	seats   []job
	refusal error // why the machine must not run: see SayIfRefused
}

// A job is a child that is started again when it ends.
type job struct {
	process *child.Process // nil while none runs
	// about is what the process was started for. A change needs a new process.
	about          string
	path           string // of its disk
	seats          int    // that the machine had when the process was started
	started, retry time.Time
	pause          time.Duration
}

func newChildren(m *machine) *children {
	return &children{machine: m, volumes: make([]job, len(m.Volumes)), seats: make([]job, len(m.Disks.Seats))}
}

// said returns the last word of the process that runs, or 0.
func (j *job) said() byte {
	if j.process == nil {
		return 0
	}
	return j.process.Said()
}

func (j *job) stop(patience time.Duration) {
	if j.process != nil {
		j.process.Stop(patience)
	}
	*j = job{}
}

// postpone sets the next start of a child that has ended or has not begun. The pause grows while that keeps happening.
func (j *job) postpone() {
	if j.pause = min(max(2*j.pause, roundTime), maxRestartPause); time.Since(j.started) > time.Minute {
		j.pause = 0
	}
	j.process, j.retry = nil, time.Now().Add(j.pause)
}

// start starts what does not run, and restarts what runs on another disk than it should.
func (c *children) start() {
	for number, seat := range c.Disks.Seats {
		switch j, dir, i := &c.seats[number], c.Disks.SeatDir(seat), c.Disks.Ordinal(seat.Disk); {
		case dir != "":
			c.keep(j, dir, Part{Ordinal: i, Seat: &SeatPart{seat, number}})
		case i < 0 || c.Disks.HasLeft(i): // open files would keep the file system alive, and XFS can't be mounted again until it has ended
			j.stop(evictTime)
		default:
			c.reap(j)
		}
	}
	c.door.offer(c.doorSeats())
	for i := range c.volumes {
		switch j := &c.volumes[i]; {
		case c.Disks.At(i) != "":
			c.keep(j, c.Disks.At(i), Part{Ordinal: i})
		case c.Disks.HasLeft(i): // the disk is reported from now on, and disk.replace starts a new server
			j.stop(evictTime)
		default: // a volume server looks after a disk that fails, and still serves what can be read
			c.reap(j)
		}
	}
}

// reload asks the running children to reload their files. A child that starts later reads the files anyway.
func (c *children) reload() {
	for _, j := range slices.Concat(c.seats, c.volumes) {
		if j.process == nil {
			continue
		}
		if err := j.process.Reload(); err != nil {
			c.Log.Error("SIGHUP: a process did not get the request to reload its files", "disk", j.path, "error", err)
		}
	}
}

// doorSeats returns the seats that run. A seat on a broken disk is about to be stopped, so it gets connections only if there is no other.
func (c *children) doorSeats() []doorSeat {
	var working, broken []doorSeat
	for number, seat := range c.Disks.Seats {
		switch s := (doorSeat{c.Seats[number].Address, c.seats[number].process}); {
		case s.process == nil:
		case c.isBroken(c.Disks.Ordinal(seat.Disk)):
			broken = append(broken, s)
		default:
			working = append(working, s)
		}
	}
	if len(working) == 0 {
		return broken
	}
	return working
}

// isBroken takes the ordinal of a path, or -1 for a disk that is not in the list.
func (c *children) isBroken(i int) bool { return i < 0 || c.Disks.Status(i).State.Broken() }

// reap notices that a child has ended.
func (c *children) reap(j *job) {
	if j.process == nil {
		return
	}
	c.noteRefusal(j.said())
	// A retired seat has ended on purpose. It keeps its word until the next round has given it a new directory.
	if ended, err := j.process.Ended(); ended && j.said() != seatRetired && c.refusal == nil {
		j.postpone()
		c.Log.Error("a process has ended, and is started again when its disk is there", "disk", j.path, "error", err)
	}
}

// keep makes sure that a child runs.
func (c *children) keep(j *job, about string, me Part) {
	if j.about != about {
		j.stop(evictTime)
	}
	if j.about, j.path = about, c.Disks.Path(me.Ordinal); j.process != nil || time.Now().Before(j.retry) {
		c.reap(j)
		return
	}
	me.Machine, me.Secret, me.Seats, me.Disk = c.Disks.Machine, c.Secret, len(c.seats), c.Disks.At(me.Ordinal)
	me.SharedDevice = c.Disks.SharedDevice(me.Ordinal)
	j.started, j.seats = time.Now(), me.Seats
	var err error
	if j.process, err = c.launch(&me); err != nil {
		j.postpone()
		c.Log.Error("a process could not be started", "disk", j.path, "error", err)
	}
}

func (c *children) launch(me *Part) (*child.Process, error) {
	text, err := json.Marshal(me)
	if err != nil {
		return nil, err
	}
	// The parent opens the port, so that it can take the port back from a process that is stuck in its disk.
	ports, number := c.Volumes, me.Ordinal
	if me.Seat != nil {
		ports, number = c.Seats, me.Seat.Number
	}
	ln, err := httpx.Listen(ports[number].Bind)
	if err != nil {
		return nil, err
	}
	port, _ := ln.(*net.TCPListener) // it always is one
	return child.Start(me.Role()+" "+c.Disks.Path(me.Ordinal), string(text), port)
}

// stop ends all children. The masters drain first, because what they have accepted still needs the volumes.
// No child on a broken disk is waited for, also if that disk breaks meanwhile: a container is killed a few seconds after it was asked to stop.
func (c *children) stop() {
	var seats, volumes sync.WaitGroup
	for number := range c.seats {
		seats.Go(func() {
			c.drain(&c.seats[number], c.Disks.Ordinal(c.Disks.Seats[number].Disk), func() bool { return true })
		})
	}
	var seatsEnded atomic.Bool
	for i := range c.volumes {
		volumes.Go(func() { c.drain(&c.volumes[i], i, seatsEnded.Load) })
	}
	seats.Wait()
	seatsEnded.Store(true)
	volumes.Wait()
	for i := range c.Disks.Count() {
		if c.Disks.Status(i).Hung {
			c.Log.Error("a disk hangs, and the kernel keeps the processes that wait for it, and their container. The ports are free. "+
				"Take the disk offline to end these processes: see When a disk hangs in docs/reference/disks.md", "directory", c.Disks.Path(i))
		}
	}
}

// drain asks a child to end as soon as isDue holds, and lets it finish its requests while the disk with an ordinal works.
func (c *children) drain(j *job, ordinal int, isDue func() bool) {
	if j.process == nil {
		return
	}
	look := time.NewTicker(roundTime / 25)
	defer look.Stop()
	for !isDue() && !c.isBroken(ordinal) {
		<-look.C
	}
	j.process.Terminate()
	start, worked := time.Now(), time.Now()
	for ; time.Since(start) < drainTime && time.Since(worked) < evictTime; <-look.C {
		if ended, _ := j.process.Ended(); ended {
			break
		}
		if !c.isBroken(ordinal) {
			worked = time.Now()
		}
	}
	j.stop(0)
}
