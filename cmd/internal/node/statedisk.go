package node

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weed/client"
	"weed/internal/disk"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/wire"
)

// stateDisk is the directory of a master, or of the embedded metadata store.
type stateDisk struct {
	role, server string
	path         string
	marker       string // a name that the directory has once its server has started

	watch *disk.Watch
	// inUse says that the marker is expected. Before the first start a directory is empty, and not missing.
	inUse         atomic.Bool
	usage         atomic.Pointer[vfs.Usage]
	othersCanRead atomic.Bool
	drives        atomic.Pointer[string] // nil before the first probe has succeeded
	// checking gets the result of the check that is in flight. So only one check is stuck in a disk that hangs.
	checking chan error
}

func newStateDisk(role, server, path, marker string) *stateDisk {
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	d := &stateDisk{role: role, server: server, path: path, marker: marker}
	d.usage.Store(&vfs.Usage{})
	d.watch = disk.NewWatch(disk.Config{Probe: d.probe, Progress: disk.DeviceProgress(path), Idle: disk.DeviceIdle(path)})
	return d
}

func masterDisk(server, dir string) *stateDisk {
	return newStateDisk(wire.RoleMaster, server, dir, "raft")
}

func (f *storeFlags) keepsMetadata() bool {
	return !f.isExternal() && (f.group == nil || f.group.bind != "")
}

// disks returns the directory of the store, or nothing if this process keeps no metadata.
func (f *storeFlags) disks(role, server string) []*stateDisk {
	if !f.keepsMetadata() {
		return nil
	}
	return []*stateDisk{newStateDisk(role, server, f.dir, boltkv.FileName)}
}

func (d *stateDisk) probe(depth disk.Depth) error {
	err := disk.Probe(vfs.OS, d.path, d.marker)(depth)
	if errors.Is(err, disk.ErrMissing) && !d.inUse.Load() {
		return nil
	}
	if d.inUse.Store(true); err != nil {
		return err
	}
	usage, err := disk.CheckSpace(vfs.OS, d.path)
	if d.usage.Store(&usage); d.drives.Load() == nil {
		d.drives.Store(new(disk.MountOf(d.path).Drives()))
	}
	d.othersCanRead.Store(disk.OthersCanRead(d.path, d.marker))
	return err
}

// check returns why a server could not start with the directory, or nil. It gives up on a disk that hangs.
func (d *stateDisk) check() error {
	if d.checking == nil {
		result := make(chan error, 1)
		d.checking = result
		go func() { result <- d.probe(disk.Deep) }()
	}
	err := disk.ErrHung
	select {
	case err = <-d.checking:
		d.checking = nil
	case <-time.After(surveyPatience):
	}
	if !disk.ProbeState(err).Broken() {
		return nil
	}
	d.inUse.Store(true)
	d.watch.Report(err)
	return err
}

func (d *stateDisk) describe() *wire.ServerDisk {
	status, usage := d.watch.Status(), d.usage.Load()
	out := &wire.ServerDisk{Server: d.server, Role: d.role, Disk: wire.Disk{Dir: d.path, State: string(status.State), Reason: status.Reason,
		HoldsState: true, TotalBytes: usage.TotalBytes, FreeBytes: usage.FreeBytes, Drives: *cmp.Or(d.drives.Load(), new(""))}}
	if d.othersCanRead.Load() {
		out.ReadablePath = d.path
	}
	return out
}

// outside returns the disks that are not stored below a directory of volumes. The volume server reports the others.
func outside(disks []*stateDisk, dirs []string) []*stateDisk {
	return slices.DeleteFunc(slices.Clone(disks), func(d *stateDisk) bool {
		return slices.ContainsFunc(dirs, func(dir string) bool { return roster.Within(d.path, dir) })
	})
}

// absolutePaths returns directories as their reports name them.
func absolutePaths(dirs []string, disks []*stateDisk) (paths []string) {
	for _, dir := range dirs {
		if path, err := filepath.Abs(dir); err == nil {
			paths = append(paths, path)
		}
	}
	for _, d := range disks {
		paths = append(paths, d.path)
	}
	return paths
}

// withReports watches the disks while run runs, and tells the masters of their state and of the requests that this process fails.
func (n node) withReports(ctx context.Context, masters []string, disks []*stateDisk, run func() error) error {
	c, err := client.New(client.Config{Masters: masters, Trust: n.guard.Peers(), Store: n.pins.send})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	for _, d := range disks {
		all.Go(func() { d.watch.Run(ctx) })
		all.Go(func() { d.report(ctx, c, n.pulse) })
	}
	all.Go(func() { reportFailures(ctx, c, masters, n.guard.Failures) })
	all.Go(func() { n.reportHostTrouble(ctx, c, masters) })
	err = run()
	cancel()
	all.Wait()
	return errors.Join(err, c.Close())
}

// report sends the state at each change and once per heartbeat interval. Only the console, the shell and a metric depend on that, so
// a failure is not logged.
func (d *stateDisk) report(ctx context.Context, c *client.Client, pulse time.Duration) {
	for {
		changed, wait := d.watch.Changed(), pulse
		now := d.describe()
		// A bad disk often costs the masters their leader, and the next leader has to learn of it soon.
		if _, err := c.ReportDisk(ctx, &wire.DiskReport{ServerDisk: *now}, time.Second); err != nil || now.State != string(disk.OK) || now.TotalBytes == 0 {
			wait = min(pulse, time.Second)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-time.After(wait):
		}
	}
}
