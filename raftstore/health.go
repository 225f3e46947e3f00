package raftstore

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"

	diskstate "weed/internal/disk"
	"weed/internal/disk/vfs"
)

const (
	// hungBeats is for how many of Timeouts.Heartbeat calls may wait for a device that completes nothing. An election follows, and
	// both together must take less than ten seconds.
	hungBeats = 4
	// machineHungBeats is that time for a DiskMachine, whose calls also wait for the processor.
	machineHungBeats = 6
)

// health knows whether the disk below a Store works. Only call and probe touch the disk.
type health struct {
	dir   string
	fault func(write bool) error // Config.Fault
	probe func(diskstate.Depth) error
	// The machine has a watch of its own. Otherwise appends that return would hide a machine that hangs.
	files, machine *diskstate.Watch
	waiting        atomic.Int32 // goroutines of Raft that repeat a call which must not fail
}

// newHealth watches the directory of cfg. marker is a file that the directory always has. probeMachine may be nil.
func newHealth(cfg *Config, marker string, probeMachine func()) *health {
	h := &health{dir: cfg.Dir, fault: cfg.Fault}
	if abs, err := filepath.Abs(cfg.Dir); err == nil {
		h.dir = abs
	}
	var progress func() uint64
	var idle func() bool
	if h.fault == nil { // the device knows nothing of an injected fault
		h.fault, progress, idle = func(bool) error { return nil }, diskstate.DeviceProgress(cfg.Dir), diskstate.DeviceIdle(cfg.Dir)
	}
	write := diskstate.Probe(vfs.OS, cfg.Dir, marker)
	h.probe = func(depth diskstate.Depth) error {
		if err := h.fault(true); err != nil {
			return err
		}
		if err := write(depth); err != nil {
			return err
		}
		_, err := diskstate.CheckSpace(vfs.OS, cfg.Dir)
		return err
	}
	h.files = diskstate.NewWatch(diskstate.Config{Probe: h.probe, Progress: progress, Idle: idle, HungAfter: hungBeats * cfg.Timeouts.Heartbeat})
	machine := diskstate.Config{Progress: progress, HungAfter: machineHungBeats * cfg.Timeouts.Heartbeat}
	if probeMachine != nil {
		machine.Probe = func(diskstate.Depth) error {
			probeMachine()
			return nil
		}
	}
	h.machine = diskstate.NewWatch(machine)
	return h
}

// run keeps the time until ctx ends.
func (h *health) run(ctx context.Context, withMachine bool) {
	var both sync.WaitGroup
	if withMachine {
		both.Go(func() { h.machine.Run(ctx) })
	}
	h.files.Run(ctx)
	both.Wait()
}

// status returns the worse of what the two watches know.
func (h *health) status() diskstate.Status {
	files, machine := h.files.Status(), h.machine.Status()
	if files.State.Writable() && machine.State != diskstate.OK {
		return machine
	}
	return files
}

// stalls reports whether Raft or the machine may wait for the disk without an end.
func (h *health) stalls() bool {
	return h.files.Status().Hung || h.machine.Status().Hung || h.waiting.Load() > 0
}

// trouble is Member.Trouble for the disk.
func (h *health) trouble() string {
	switch status := h.status(); {
	case status.State.Writable():
		return ""
	case status.Hung:
		return "has a disk that does not respond, at " + h.dir + ": check the disk"
	case status.State == diskstate.Full:
		return "has a full disk, at " + h.dir + ": free some space there"
	case status.State == diskstate.Missing:
		return "has lost its directory " + h.dir + ": mount the disk again. A restart with an empty directory helps only if other servers have its data"
	default:
		return fmt.Sprintf("has a %s disk, at %s (%s): check the disk, or replace it", status.State, h.dir, status.Reason)
	}
}

// call runs a call of Raft's stores. A call that is stuck stays so: a timeout would leave a log that differs from what Raft believes.
func (h *health) call(kind diskstate.Kind, do func() error) (err error) {
	// Open files would still take writes, but new files would be created on the bare mount point.
	if kind != diskstate.Read && h.files.Status().State == diskstate.Missing {
		return fmt.Errorf("%s: %w", h.dir, diskstate.ErrMissing)
	}
	h.files.Begin(kind)
	defer func() { h.files.End(kind, err) }()
	if err := h.fault(kind != diskstate.Read); err != nil {
		return err
	}
	return do()
}

// callMachine runs a call of a DiskMachine, which reports its errors through Healthy.
func (h *health) callMachine(do func() error) error {
	h.machine.Begin(diskstate.Write)
	defer h.machine.End(diskstate.Write, nil)
	return do()
}

// test returns nil if the disk is well, and completes a write before ctx ends.
func (h *health) test(ctx context.Context) error {
	if status := h.status(); status.State != diskstate.OK {
		return errors.New(status.Reason)
	}
	return h.files.Try(ctx, diskstate.Sync, func() error { return h.probe(diskstate.Deep) })
}
