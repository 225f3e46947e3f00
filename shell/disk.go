package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"weed/client"
	"weed/internal/cluster/problems"
	"weed/internal/wire"
)

var diskCommands = []Spec{
	{
		Name: "disk.list", Short: "List the directories of all servers with their space and state.",
		Long: "The states are ok, slow, full, read-only, failed and missing. A disk in one of the last three states takes nothing new, and\n" +
			"the masters rebuild its copies elsewhere after -repairDelay. It is used again by itself when it works. UNVERIFIED is the\n" +
			"longest time for which the scrub has not read a volume on the disk. DRIVE is the device with its serial number, as it was last seen.",
		Example: "disk.list",
		New:     func() Command { return new(diskList) },
	},
	{
		Name: "disk.drain", Args: "[server] directory | machine", Short: "Move everything on a disk or a machine to the other disks, so that you can remove it.",
		Long: "Reads and writes continue. The server goes on if you interrupt the command, and after a restart. At the end the disk can be\n" +
			"unmounted. The server may be left out if only one server has that directory. A machine is given by its host, as weed status shows it.",
		Example: "disk.drain /mnt/disk2", Complete: completeDisks,
		New: func() Command { return new(diskDrain) },
	},
	{
		Name: "disk.replace", Args: "[server] directory", Short: "Accept an empty disk that is mounted in the place of another.",
		Long: "First unmount the old disk, and mount an empty disk at the same path that belongs to the server's user.\n" +
			"The server needs no restart. The masters begin at once to rebuild the copies that are missing.",
		Example: "disk.replace /mnt/disk2", Complete: completeDisks,
		New: func() Command { return new(diskReplace) },
	},
	{
		Name: "disk.forget", Args: "[server] directory", Short: "Give up a disk that has failed, is missing, or was removed from -dir or -disks.",
		Long: "The server closes its files, so that the disk can be unmounted, and deletes none of them. The masters begin at once to\n" +
			"rebuild its copies. Volumes that have no other copy are lost, unless disk.replace takes the same disk back.",
		Example: "disk.forget 127.0.0.1:8080 /mnt/disk2", Complete: completeDisks,
		New: func() Command { return new(diskForget) },
	},
}

// disks lists the disks, with an error that says what to do about an older master.
func (e *Env) disks(ctx context.Context) (wire.DiskList, error) {
	list, err := e.Client.Disks(ctx)
	if errors.Is(err, client.ErrNotFound) {
		return list, errors.New("a master is too old for commands on disks: upgrade the masters")
	}
	return list, err
}

func completeDisks(ctx context.Context, e *Env) (words []string, err error) {
	list, err := e.disks(ctx)
	for _, d := range list.Disks {
		if d.Role == "" || d.Role == wire.RoleMachine {
			words = append(words, d.Server, d.Dir)
		}
	}
	slices.Sort(words)
	return slices.Compact(words), err
}

type diskList struct {
	noArgs
	output
}

func (c *diskList) Run(ctx context.Context, e *Env) error {
	list, err := e.disks(ctx)
	if err != nil {
		return err
	}
	return c.print(e, list, func(w io.Writer) {
		t := newTable("SERVER", "DIRECTORY", ">VOLUMES", ">SHARDS", ">SIZE", ">FREE", "UNVERIFIED", "STATE", "DRIVE")
		for _, d := range list.Disks {
			row := []any{d.Server, d.Dir, d.Volumes, d.Shards, "", "", problems.Unverified(d.Scrub), stateOfDisk(&d), d.Drives}
			if d.Role != "" {
				row[2], row[3] = "", ""
			}
			if d.TotalBytes > 0 {
				row[4], row[5] = size(d.TotalBytes), size(d.FreeBytes)
			} else if d.State == "" && d.Use == "" { // an earlier release reports no more
				row[2], row[3], row[5] = "", "", size(d.SpareBytes)
			}
			t.add(row...)
		}
		t.write(w)
		for _, server := range list.Down {
			fmt.Fprintf(w, "%s is down, so its disks are not listed.\n", server)
		}
	})
}

func stateOfDisk(d *wire.ServerDisk) string {
	words := []string{d.Condition()}
	if d.Draining && d.Use == "" && d.Volumes+d.Shards == 0 && !d.IsBroken() && !d.AwaitsSeat {
		words[0] = wire.DiskDrained
	} else if d.Draining && d.Use == "" || d.Use == wire.DiskDraining {
		words = append(words, wire.DiskDraining)
	}
	switch {
	case d.AwaitsSeat:
		words = append(words, "still needed for a master and its metadata")
	case d.MetadataOnly && d.HoldsState:
		words = append(words, "holds a copy of the metadata")
	case d.MetadataOnly:
		words = append(words, "for metadata")
	case d.HoldsState:
		words = append(words, "holds the "+cmp.Or(d.Role, "server")+"'s state")
	}
	if d.OldState {
		words = append(words, "has an earlier state that is not in use")
	}
	if d.BadSectors > 0 {
		words = append(words, "has had "+count(int(d.BadSectors), "bad sector"))
	}
	text := strings.Join(words, ", ")
	if why := cmp.Or(d.Reason, d.Stuck, d.Warning, d.Unused); why != "" {
		text += ": " + why
	}
	if d.Spins { // last, so that the state reads the same on every kind of disk
		text += " (spinning)"
	}
	return text
}

// oneDisk is a part of commands for one directory.
type oneDisk struct {
	output
	server, dir string
}

// Check implements Command.
func (c *oneDisk) Check(args []string) (err error) {
	if len(args) > 1 {
		c.server, args = args[0], args[1:]
	}
	c.dir, err = oneArg(args, "the directory of a disk is")
	return err
}

var errNoDirectory = errors.New("no server has the directory")

// find completes the server, and returns what is known of the disk.
func (c *oneDisk) find(ctx context.Context, e *Env) (found wire.Disk, err error) {
	list, err := e.disks(ctx)
	if err == nil {
		c.server, err = e.findServer(ctx, c.server)
	}
	if err != nil {
		return found, err
	}
	var servers []string
	for _, d := range list.Disks {
		if d.Dir == strings.TrimSuffix(c.dir, "/") && (c.server == "" || c.server == d.Server) {
			if d.Role != "" && d.Role != wire.RoleMachine {
				return found, fmt.Errorf("%s is the directory of the %s %s, and has no volumes: stop that server to change its disk", d.Dir, d.Role, d.Server)
			}
			found, servers = d.Disk, append(servers, d.Server)
		}
	}
	switch servers = slices.Compact(servers); {
	case c.server != "": // that server knows other spellings of the path
	case len(servers) == 0:
		return found, fmt.Errorf("%w %q: %s shows the directories", errNoDirectory, c.dir, e.advice.Name("disk.list"))
	case len(servers) > 1:
		return found, fmt.Errorf("%s have the directory %q: name one of these servers before it", strings.Join(servers, ", "), c.dir)
	default:
		c.server = servers[0]
	}
	return found, nil
}

// send sends a command that is done at once, and prints a sentence whose verbs are for the directory and the server.
func (c *oneDisk) send(ctx context.Context, e *Env, command wire.DiskCommand, format string) error {
	command.Dir = c.dir
	answer, err := e.Client.CommandDisk(ctx, c.server, command)
	if err != nil {
		return explain(err)
	}
	return c.print(e, wire.ServerDisk{Server: c.server, Disk: answer.Disk}, func(w io.Writer) {
		if fmt.Fprintf(w, format, c.dir, c.server); answer.Same {
			fmt.Fprintln(w, "It is the same disk as before, not a new disk.")
		}
	})
}

type diskDrain struct {
	oneDisk
	drainFlags
}

func (c *diskDrain) Flags(f *Flags) {
	c.add(f, "disk")
	c.output.Flags(f)
}

// stuckPolls is how often in a row a drain may report an obstacle before the command ends.
const stuckPolls = 5

func (c *diskDrain) Run(ctx context.Context, e *Env) error {
	if _, err := c.find(ctx, e); errors.Is(err, errNoDirectory) && c.dir != "" && !strings.Contains(c.dir, "/") {
		return (&serverDrain{output: c.output, drainFlags: c.drainFlags, server: c.dir, isMachine: true}).Run(ctx, e)
	} else if err != nil {
		return err
	}
	if _, own := c.onMachine(ctx, e); own {
		return c.drainServer(ctx, e)
	}
	if c.dry {
		return errors.New("-dryRun is for a machine, or for a disk of -disks. A server with -dir moves the data among its own disks")
	}
	if c.undo {
		return c.send(ctx, e, wire.DiskCommand{Op: wire.DiskUndrain}, "%s on %s is used again.\n")
	}
	stuck := 0
	err := e.poll(ctx, func() (progress string, done bool, err error) {
		answer, err := e.Client.CommandDisk(ctx, c.server, wire.DiskCommand{Op: wire.DiskDrain, Dir: c.dir})
		d := &answer.Disk
		why := d.Stuck
		if why == "" && d.IsBroken() && d.Volumes+d.Shards == 0 {
			why = "it is " + stateOfDisk(&wire.ServerDisk{Disk: *d})
		}
		if stuck++; why == "" {
			stuck = 0
		} else if stuck >= stuckPolls {
			err = fmt.Errorf("%s is not empty: %s. The server keeps trying, until %s -undo", c.dir, why, e.advice.Name("disk.drain"))
		}
		return fmt.Sprintf("%s and %s left", count(d.Volumes, "volume"), count(d.Shards, "shard")), answer.Done, err
	})
	if err != nil {
		return explain(err)
	}
	return c.send(ctx, e, wire.DiskCommand{Op: wire.DiskDrain}, "%s on %s is drained, and can be unmounted.\n")
}

type diskReplace struct {
	oneDisk
	force, rebuild, wait bool
}

func (c *diskReplace) Flags(f *Flags) {
	f.Switch(&c.force, "force", "Accept the directory although the mount of the old disk is gone, and no other has its place.")
	f.Switch(&c.rebuild, "rebuild", "Also start the rebuild of all missing copies and shards, as volume.replicate does.")
	f.Switch(&c.wait, "wait", "Wait until the rebuild has ended, and the store has all its copies again.")
	c.output.Flags(f)
}

func (c *diskReplace) Run(ctx context.Context, e *Env) error {
	if err := c.accept(ctx, e); err != nil || !c.rebuild && !c.wait {
		return err
	}
	return c.startRebuild(ctx, e)
}

func (c *diskReplace) accept(ctx context.Context, e *Env) error {
	if _, err := c.find(ctx, e); err != nil {
		return err
	}
	err := c.send(ctx, e, wire.DiskCommand{Op: wire.DiskReplace, Force: c.force}, "%s on %s is in service.\n")
	// Only the disk's own server can say that the disk works. The masters list a dead disk as ok until they miss its heartbeats.
	if err == nil || !strings.Contains(err.Error(), wire.DiskInServiceText) {
		return err
	}
	// With -disks a new disk gets a new volume server, which can't know that the command is a repetition. Its advice to drain the disk would be wrong.
	if d, own := c.onMachine(ctx, e); own && d.Condition() == "ok" {
		return c.print(e, d, func(w io.Writer) {
			fmt.Fprintf(w, "%s on %s is in service already.\n", c.dir, c.server)
		})
	}
	return err
}

type diskForget struct {
	oneDisk
	consent
}

func (c *diskForget) Flags(f *Flags) {
	c.consent.Flags(f)
	c.output.Flags(f)
}

func (c *diskForget) Run(ctx context.Context, e *Env) error {
	d, err := c.find(ctx, e)
	if err != nil {
		return err
	}
	if c.isDrainedOnMachine(ctx, e) { // its volume server would advise another drain
		return c.print(e, wire.ServerDisk{Server: c.server, Disk: d}, func(w io.Writer) {
			fmt.Fprintf(w, "%s on %s is drained, so nothing is lost. Unmount it, or remove it from -disks and repeat this command.\n", c.dir, c.server)
		})
	}
	plan := fmt.Sprintf("What only %s on %s has is lost", c.dir, c.server)
	if d.Use == wire.DiskDrained || c.hasLeftDrained(ctx, e, d.Dir) {
		plan = fmt.Sprintf("%s on %s is drained, so nothing is lost. The server no longer uses it", c.dir, c.server)
	}
	if only := d.Volumes - c.computable(ctx, e, d.Dir); only > 0 && d.IsBroken() {
		plan += fmt.Sprintf(": it serves the only copy of %s, which %s may still save", count(only, "volume"), e.advice.Name("disk.drain"))
	}
	if err := c.obtain(ctx, e, plan); err != nil {
		return err
	}
	return c.send(ctx, e, wire.DiskCommand{Op: wire.DiskForget}, "%s on %s is given up.\n")
}

// computable counts the columns on the disk that other disks can rebuild.
func (c *diskForget) computable(ctx context.Context, e *Env, dir string) (columns int) {
	o, _ := e.Client.Overview(ctx) // without it the question warns of each volume
	for i := range o.Servers {
		for _, d := range o.Servers[i].Disks {
			if o.Servers[i].Address == c.server && d.Dir == dir {
				columns += d.Computable
			}
		}
	}
	return columns
}

type volumeForget struct {
	oneVolume
	output
	consent
}

func (c *volumeForget) Flags(f *Flags) {
	c.oneVolume.Flags(f)
	c.consent.Flags(f)
	c.output.Flags(f)
}

func (c *volumeForget) Check(args []string) error { return c.check(args) }

func (c *volumeForget) Run(ctx context.Context, e *Env) error {
	if _, err := listVolumes(ctx, e, c.id); err != nil {
		return err
	}
	if err := c.obtain(ctx, e, fmt.Sprintf("The blobs of volume %d are lost, even if its disk comes back", c.id)); err != nil {
		return err
	}
	if err := e.checkNoLocksAway(ctx, c.id); err != nil {
		return err
	}
	if err := e.Client.ForgetVolume(ctx, c.id); err != nil {
		return explain(err)
	}
	return c.print(e, struct {
		ID uint32 `json:"id"`
	}{c.id}, func(w io.Writer) {
		fmt.Fprintf(w, "Volume %d is given up. fs.verify lists the files and objects that had blobs in it.\n", c.id)
	})
}

// diskMove is a move of volume.balance within a server.
type diskMove struct {
	Server string `json:"server"`
	wire.PlannedMove
}

// planDiskMoves asks each server that has several disks how to even them out.
func (e *Env) planDiskMoves(ctx context.Context) (moves []diskMove, err error) {
	list, err := e.Client.Disks(ctx)
	if errors.Is(err, client.ErrNotFound) { // an older master
		return nil, nil
	}
	inUse := map[string]int{}
	for _, d := range list.Disks {
		if d.State == "" || d.IsBroken() || d.Use != "" || d.Role != "" {
			continue
		}
		if inUse[d.Server]++; inUse[d.Server] != 2 {
			continue
		}
		answer, err := e.Client.CommandDisk(ctx, d.Server, wire.DiskCommand{Op: wire.DiskPlan})
		if err != nil {
			return moves, explain(err)
		}
		for _, m := range answer.Moves {
			moves = append(moves, diskMove{d.Server, m})
		}
	}
	return moves, err
}

func (e *Env) moveToDisk(ctx context.Context, m *diskMove) error {
	return explain(e.poll(ctx, func() (progress string, done bool, err error) {
		answer, err := e.Client.CommandDisk(ctx, m.Server, wire.DiskCommand{Op: wire.DiskMove, Dir: m.To, Volume: m.Volume})
		return fmt.Sprintf("volume %d is being moved to %s", m.Volume, m.To), answer.Done, err
	}))
}

func (r *balanceReport) writeDisks(w io.Writer, dry bool) {
	if len(r.DiskMoves) == 0 {
		return
	}
	t := newTable(">VOLUME", "SERVER", "FROM", "TO")
	for i, m := range r.DiskMoves {
		if dry || i < r.DisksDone {
			t.add(m.Volume, m.Server, m.From, m.To)
		}
	}
	if t.write(w); !dry {
		fmt.Fprintf(w, "%s moved between disks.\n", count(r.DisksDone, "volume"))
	}
}
