package supervisor

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"weed/internal/disk"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// A reporter tells the masters of the disks on which no volume server runs, and carries out the operator's commands for them.
type reporter struct {
	*machine
	children *children
	reported map[string]wire.ServerDisk // the disks that were out of service in the last round
}

func (r *reporter) report(ctx context.Context) {
	now := map[string]wire.ServerDisk{}
	send := func(server string, d wire.Disk, drained bool, command func(wire.DiskCommand) error) {
		report := &wire.DiskReport{ServerDisk: wire.ServerDisk{Server: server, Role: wire.RoleMachine, Machine: r.Disks.Machine, Draining: drained, Disk: d}}
		if now[server+d.Dir] = report.ServerDisk; r.reported[server+d.Dir].State != d.State {
			r.Log.Error("a disk is out of service: the other disks are served", "directory", d.Dir, "state", d.State, "reason", d.Reason)
		}
		if order, err := r.client.ReportDisk(ctx, report, time.Second); err == nil && order != nil {
			report.Outcome = &wire.DiskOutcome{}
			if err := command(*order); err != nil {
				report.Outcome.Refusal = err.Error()
			}
			_, _ = r.client.ReportDisk(ctx, report, askTime) // after a failure the shell points to disk.list
		}
	}
	for i, server := range r.Volumes {
		if r.isServed(i) {
			continue
		}
		status := r.Disks.Status(i)
		if !status.State.Broken() {
			status = disk.Status{State: disk.Failed, Reason: "its volume server keeps ending: see the log"}
		}
		d := wire.Disk{Dir: r.Disks.Path(i), State: string(status.State), Reason: status.Reason, Drives: r.Disks.Drives(i),
			Foreign: r.Disks.IsForeign(i), Blank: r.Disks.IsBlank(i)}
		send(server.Address, d, r.Disks.IsDrained(i) && !r.Disks.HasSeat(i), func(c wire.DiskCommand) error {
			return r.command(ctx, i, c)
		})
	}
	var working []wire.ServerDisk // the fast directories, which nobody else reports
	for i := len(r.Volumes); i < r.Disks.Count(); i++ {
		status, space := r.Disks.Status(i), r.Disks.Space(i)
		d := wire.Disk{Dir: r.Disks.Path(i), State: string(status.State), Reason: status.Reason, MetadataOnly: true, Drives: r.Disks.Drives(i),
			Blank: r.Disks.IsBlank(i)}
		if d.IsBroken() {
			send(r.Master.Address, d, false, func(c wire.DiskCommand) error { return r.command(ctx, i, c) })
			continue
		}
		d.HoldsState, d.TotalBytes, d.FreeBytes, d.Unused = r.Disks.HasSeat(i), space.TotalBytes, space.FreeBytes, r.Disks.TooSmall(i)
		if r.Disks.OthersCanRead(i) {
			d.ReadablePath, _ = filepath.Abs(d.Dir) // without a working directory there is no advice
		}
		working = append(working, wire.ServerDisk{Server: r.Master.Address, Role: wire.RoleMaster, Machine: r.Disks.Machine, Disk: d})
	}
	for _, d := range r.Disks.Removed() {
		gone := wire.Disk{Dir: d.Path, State: string(disk.Missing), Reason: "it is at no path of -disks", Use: wire.DiskRemoved, Mount: d.Mount,
			MetadataOnly: d.Fast, Drives: d.Drives}
		send(r.Master.Address, gone, d.Drained, func(c wire.DiskCommand) error {
			if c.Op != wire.DiskForget {
				return fmt.Errorf("%s is not in -disks: add it and restart the server, or give it up with disk.forget", d.Path)
			}
			r.Disks.Forget(ctx, d.ID)
			return nil
		})
	}
	for key, d := range r.reported {
		if _, still := now[key]; !still {
			d.State = string(disk.OK)
			_, _ = r.client.ReportDisk(ctx, &wire.DiskReport{ServerDisk: d}, time.Second) // otherwise the masters drop it by themselves
		}
	}
	for i := range working {
		_, _ = r.client.ReportDisk(ctx, &wire.DiskReport{ServerDisk: working[i]}, time.Second) // the next round repeats it
	}
	r.reported = now
}

// isServed reports whether a volume server answers for the disk at the path with an ordinal. A single crash is no fault of the disk.
func (r *reporter) isServed(i int) bool {
	j := &r.children.volumes[i]
	return j.process != nil && !r.Disks.HasLeft(i) || j.pause == 0 && r.Disks.At(i) != ""
}

// reportBeforeStop reports a disk that has just left, while its volume server still runs. Otherwise nobody would list the disk for a
// moment, and disk.replace would not find it.
func (r *reporter) reportBeforeStop(ctx context.Context) {
	for i := range r.Volumes {
		if r.children.volumes[i].process != nil && r.Disks.HasLeft(i) {
			r.report(ctx)
			return
		}
	}
}

// command is for the path with an ordinal, whose disk has no volume server.
func (r *reporter) command(ctx context.Context, i int, c wire.DiskCommand) error {
	path := r.Disks.Path(i)
	switch {
	case c.Op == wire.DiskForget: // no process has its files, and the masters now rebuild its copies
		return nil
	case c.Op != wire.DiskReplace:
		return fmt.Errorf("%s is not in service: mount an empty disk there, and run disk.replace", path)
	case r.Disks.At(i) != "":
		return errors.New("the old disk is still at " + path + ": unmount it, and mount the new disk")
	}
	if err := r.Disks.Replace(ctx, i, c.Force); err != nil {
		return err
	}
	r.Log.Info("an operator has replaced a disk", "directory", path)
	if r.Disks.IsFast(i) {
		return nil
	}
	r.children.start()
	// The masters begin to rebuild the copies when they have the outcome, and should know the new disk by then.
	ctx, cancel := context.WithTimeout(ctx, wire.DiskOrderTime/2)
	defer cancel()
	for r.client.GetJSON(ctx, r.Volumes[i].Address, "/readyz", nil) != nil {
		if !pause.For(ctx, roundTime/5) {
			return fmt.Errorf("%s is accepted, but its volume server is not ready yet: disk.list shows when it is ok", path)
		}
	}
	return nil
}
