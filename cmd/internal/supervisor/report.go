package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weed/internal/disk"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// reportDisks tells the masters of the disks on which no volume server runs, and carries out the operator's commands for them.
func (s *supervisor) reportDisks(ctx context.Context) {
	now := map[string]wire.ServerDisk{}
	report := func(server string, d wire.Disk, command func(wire.DiskCommand) error) {
		r := &wire.DiskReport{ServerDisk: wire.ServerDisk{Server: server, Role: wire.RoleMachine, Machine: s.set.Machine, Disk: d}}
		if now[server+d.Dir] = r.ServerDisk; s.reported[server+d.Dir].State != d.State {
			s.log.Error("a disk is out of service: the other disks are served", "directory", d.Dir, "state", d.State, "reason", d.Reason)
		}
		if order, err := s.client.ReportDisk(ctx, r, time.Second); err == nil && order != nil {
			r.Outcome = &wire.DiskOutcome{}
			if err := command(*order); err != nil {
				r.Outcome.Refusal = err.Error()
			}
			_, _ = s.client.ReportDisk(ctx, r, askTime) // after a failure the shell points to disk.list
		}
	}
	for i, path := range s.plan.paths {
		if j := &s.volumes[i]; j.process != nil || j.pause == 0 && s.set.At(i) != "" { // a single crash is no fault of the disk
			continue
		}
		status := s.set.Status(i)
		if !status.State.Broken() {
			status = disk.Status{State: disk.Failed, Reason: "its volume server keeps ending: see the log"}
		}
		report(s.plan.volumeAt(i, 1).URL, wire.Disk{Dir: path, State: string(status.State), Reason: status.Reason}, func(c wire.DiskCommand) error {
			return s.command(ctx, i, c)
		})
	}
	for _, d := range s.set.Removed() {
		gone := wire.Disk{Dir: d.Path, State: string(disk.Missing), Reason: "it is at no path of -disks", Use: wire.DiskRemoved, Mount: d.Mount}
		report(s.plan.master.Address, gone, func(c wire.DiskCommand) error {
			if c.Op != wire.DiskForget {
				return fmt.Errorf("%s is not in -disks: add it and restart the server, or give it up with disk.forget", d.Path)
			}
			s.set.Forget(ctx, d.ID)
			return nil
		})
	}
	for key, d := range s.reported {
		if _, still := now[key]; !still {
			d.State = string(disk.OK)
			_, _ = s.client.ReportDisk(ctx, &wire.DiskReport{ServerDisk: d}, time.Second) // otherwise the masters drop it by themselves
		}
	}
	s.reported = now
}

// warnOfMajority says once what to do when a lone machine lacks too many of the disks with its seats. No master can say it then.
func (s *supervisor) warnOfMajority() {
	lost := 0
	for _, seat := range s.set.Seats {
		if i := s.set.Ordinal(seat.Disk); seat.Disk != "" && (i < 0 || s.set.Status(i).State.Broken()) {
			lost++
		}
	}
	was := s.lacksMajority
	if s.lacksMajority = s.plan.isLone() && lost > len(s.seats)/2; s.lacksMajority && !was {
		s.log.Error("too many of the disks with the metadata are out of service: bring them back. Empty disks do not help. "+
			"If they are lost permanently, stop the server, and see weed help recover", "lost", lost, "of", len(s.seats))
	}
}

// command is for the path with an ordinal, on which no volume server runs.
func (s *supervisor) command(ctx context.Context, i int, c wire.DiskCommand) error {
	path := s.plan.paths[i]
	switch {
	case c.Op == wire.DiskForget: // no process has its files, and the masters now rebuild its copies
		return nil
	case c.Op != wire.DiskReplace:
		return fmt.Errorf("%s is not in service: mount an empty disk there, and run disk.replace", path)
	case s.set.At(i) != "":
		return errors.New("the old disk is still at " + path + ": unmount it, and mount the new disk")
	}
	if err := s.set.Replace(ctx, i, c.Force); err != nil {
		return err
	}
	s.log.Info("an operator has replaced a disk", "directory", path)
	s.volumes[i] = job{}
	s.startChildren(ctx)
	// The masters begin to rebuild the copies when they have the outcome, and should know the new disk by then.
	ctx, cancel := context.WithTimeout(ctx, wire.DiskOrderTime/2)
	defer cancel()
	for s.client.GetJSON(ctx, s.plan.volumeAt(i, 1).URL, "/readyz", nil) != nil {
		if !pause.For(ctx, superviseEvery/5) {
			return fmt.Errorf("%s is accepted, but its volume server is not ready yet: disk.list shows when it is ok", path)
		}
	}
	return nil
}
