package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
)

// pollEvery is how often the masters are asked how far they are.
const pollEvery = 500 * time.Millisecond

var copyCommands = []Spec{
	{
		Name: "volume.replicate", Args: "[volumeId…]", Short: "Create missing copies of volumes now, without waiting for -repairDelay.",
		Long:    "Without ids it repairs all volumes that lack a copy.",
		Example: "volume.replicate 3 4", Complete: completeVolumes,
		New: func() Command { return new(volumeReplicate) },
	},
	volumeCopiesSpec,
	{
		Name: "volume.move", Short: "Move a copy of a volume from one server to another.",
		Long:    "The volume stays readable and writable. The move continues if you interrupt the command.",
		Example: "volume.move -volumeId=3 -from=127.0.0.1:8080 -to=127.0.0.1:8081",
		New:     func() Command { return new(volumeMove) },
	},
	{
		Name: "volume.balance", Short: "Move volumes until the slots of all servers are used evenly.",
		Long: "It also moves shards of erasure-coded volumes, as far as the store then takes more data. With -survive, the masters do that by themselves.\n" +
			"At last it moves volumes between the disks of each server, until these are filled evenly.",
		Example: "volume.balance -dryRun",
		New:     func() Command { return new(volumeBalance) },
	},
	{
		Name: "volume.adopt", Short: "Add an orphan replica to its volume.",
		Long: "If other copies are up, their content replaces the content of the orphan replica. Otherwise the orphan replica\n" +
			"becomes the volume, even if it is shorter than the lost copies. The command also accepts a volume's only copy\n" +
			"that is older than an earlier copy, and volume.list stops warning about it.",
		Example: "volume.adopt -volumeId=3 -server=127.0.0.1:8081",
		New:     func() Command { return new(volumeAdopt) },
	},
	volumeReclaimSpec,
	{
		Name: "volume.forget", Short: "Give up a volume whose only copies were lost with their disks.",
		Long: "The command is refused while a server has a copy, is down, or has a broken disk that disk.forget has not given up.\n" +
			"The remaining shards of an erasure-coded volume are deleted.",
		Example: "volume.forget -volumeId=3",
		New:     func() Command { return new(volumeForget) },
	},
	{
		Name: "server.drain", Args: "server", Short: "Move everything off a volume server, so that you can remove it.",
		Long: "The server gets no new data meanwhile. The drain continues if you interrupt the command, or if the leader changes.\n" +
			"The drain is refused if the other servers have too little free space, and pauses if that happens later. Shards move too,\n" +
			"and each needs a server without another shard of its volume.",
		Example: "server.drain 127.0.0.1:8083", Complete: completeServers,
		New: func() Command { return new(serverDrain) },
	},
}

// poll calls ask until it is done, with pauses, and tells a person what has changed.
func (e *Env) poll(ctx context.Context, ask func() (progress string, done bool, err error)) error {
	tick := time.NewTicker(e.shell.pollEvery)
	defer tick.Stop()
	said := ""
	for {
		progress, done, err := ask()
		if err != nil || done {
			return explain(err)
		}
		if progress != said && progress != "" {
			fmt.Fprintln(e.Err, progress)
			said = progress
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

// follow calls ask until the copying that it tells of is done.
func (e *Env) follow(ctx context.Context, ask func() (client.Copying, error)) (last client.Copying, err error) {
	err = e.poll(ctx, func() (string, bool, error) {
		c, err := ask()
		if c.To != "" {
			last = c
		}
		return fmt.Sprintf("volume %d: %s", c.VolumeID, c.Doing), c.Done, err
	})
	return last, err
}

type volumeReplicate struct {
	output
	ids []uint32
}

func (c *volumeReplicate) Check(args []string) (err error) {
	c.ids, err = parseVolumes(args)
	return err
}

// copyReport is one volume as commands print it that have changed where it is.
type copyReport struct {
	ID   uint32 `json:"id"`
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"` // the server of the last copy that was made, "" if none was missing
}

func (c *volumeReplicate) Run(ctx context.Context, e *Env) error {
	if len(c.ids) == 0 {
		return c.replicateAll(ctx, e)
	}
	reports := []copyReport{}
	var failed error
	for _, id := range c.ids {
		last, err := e.follow(ctx, func() (client.Copying, error) { return e.Client.ReplicateVolume(ctx, id, "") })
		if err != nil {
			failed = err
			break
		}
		reports = append(reports, copyReport{ID: id, To: last.To})
	}
	return errors.Join(c.print(e, reports, func(w io.Writer) {
		for _, r := range reports {
			if r.To == "" {
				fmt.Fprintf(w, "Volume %d has all its copies.\n", r.ID)
			} else {
				fmt.Fprintf(w, "Volume %d has all its copies again, now also on %s.\n", r.ID, r.To)
			}
		}
	}), failed)
}

// oneVolume is a part of commands that take one volume as a flag.
type oneVolume struct {
	noArgs
	volume string
	id     uint32
}

// Flags implements Command.
func (c *oneVolume) Flags(f *Flags) {
	f.String(&c.volume, "volumeId", "id", "The volume.", completeVolumes)
}

// check judges the volume, and that flags, names and values in turn, are given.
func (c *oneVolume) check(args []string, needed ...string) error {
	if c.volume == "" {
		return usageErrorf("-volumeId is needed")
	}
	id, err := blob.ParseVolumeID(c.volume)
	if err != nil {
		return usageErrorf("-volumeId: %q is not a volume id", c.volume)
	}
	c.id = uint32(id)
	for i := 0; i < len(needed); i += 2 {
		if needed[i+1] == "" {
			return usageErrorf("-%s is needed", needed[i])
		}
	}
	return c.noArgs.Check(args)
}

type volumeMove struct {
	oneVolume
	output
	from, to string
}

func (c *volumeMove) Flags(f *Flags) {
	c.oneVolume.Flags(f)
	f.String(&c.from, "from", "host:port", "The server that holds it.", completeServers)
	f.String(&c.to, "to", "host:port", "The server to move it to.", completeServers)
	c.output.Flags(f)
}

func (c *volumeMove) Check(args []string) error {
	return c.check(args, "from", c.from, "to", c.to)
}

func (c *volumeMove) Run(ctx context.Context, e *Env) (err error) {
	if c.from, err = e.findServer(ctx, c.from); err != nil {
		return err
	}
	if c.to, err = e.findServer(ctx, c.to); err != nil {
		return err
	}
	_, err = e.follow(ctx, func() (client.Copying, error) { return e.Client.MoveVolume(ctx, c.id, c.from, c.to) })
	if err != nil {
		return err
	}
	return c.print(e, copyReport{c.id, c.from, c.to}, func(w io.Writer) {
		fmt.Fprintf(w, "Volume %d is on %s, and no longer on %s.\n", c.id, c.to, c.from)
	})
}

type volumeAdopt struct {
	oneVolume
	output
	consent
	server string
}

func (c *volumeAdopt) Flags(f *Flags) {
	c.oneVolume.Flags(f)
	f.String(&c.server, "server", "host:port", "The server that holds the orphan replica.", completeServers)
	c.consent.Flags(f)
	c.output.Flags(f)
}

func (c *volumeAdopt) Check(args []string) error {
	return c.check(args, "server", c.server)
}

func (c *volumeAdopt) Run(ctx context.Context, e *Env) (err error) {
	if c.server, err = e.findServer(ctx, c.server); err != nil {
		return err
	}
	volumes, err := listVolumes(ctx, e, c.id)
	if err != nil {
		return err
	}
	plan := fmt.Sprintf("This replaces the copy on %s of volume %d with the content of the other copies", c.server, c.id)
	if !slices.ContainsFunc(volumes[0].Copies, func(at client.VolumeCopy) bool { return !at.Stray && at.Server != c.server }) {
		plan = fmt.Sprintf("The copy on %s becomes the whole content of volume %d", c.server, c.id)
	}
	if err := c.obtain(ctx, e, plan); err != nil {
		return err
	}
	if _, err := e.follow(ctx, func() (client.Copying, error) { return e.Client.AdoptVolume(ctx, c.id, c.server) }); err != nil {
		return err
	}
	return c.print(e, copyReport{ID: c.id, To: c.server}, func(w io.Writer) {
		fmt.Fprintf(w, "The copy of volume %d on %s now belongs to the volume.\n", c.id, c.server)
	})
}

type volumeBalance struct {
	noArgs
	output
	dry bool
}

func (c *volumeBalance) Flags(f *Flags) {
	f.Switch(&c.dry, "dryRun", "Only show what would be moved.")
	c.output.Flags(f)
}

// balanceReport is what volume.balance prints.
type balanceReport struct {
	Moves []client.Move `json:"moves"`
	Done  int           `json:"done"` // of them, from the first on

	ShardMoves []client.ShardMove `json:"shardMoves,omitempty"`
	ShardsDone int                `json:"shardsDone,omitempty"`

	DiskMoves []diskMove `json:"diskMoves,omitempty"`
	DisksDone int        `json:"disksDone,omitempty"`
}

func (c *volumeBalance) Run(ctx context.Context, e *Env) error {
	moves, err := e.Client.PlanBalance(ctx)
	if err != nil {
		return err
	}
	report := balanceReport{Moves: moves}
	var failed error
	for i := 0; i < len(moves) && !c.dry && failed == nil; i++ {
		m := moves[i]
		_, failed = e.follow(ctx, func() (client.Copying, error) { return e.Client.MoveVolume(ctx, m.VolumeID, m.From, m.To) })
		if failed == nil {
			report.Done++
		}
	}
	if failed == nil {
		report.ShardMoves, failed = e.Client.PlanShardBalance(ctx)
	}
	for i := 0; i < len(report.ShardMoves) && !c.dry && failed == nil; i++ {
		if failed = e.moveShard(ctx, &report.ShardMoves[i]); failed == nil {
			report.ShardsDone++
		}
	}
	if failed == nil {
		report.DiskMoves, failed = e.planDiskMoves(ctx)
	}
	for i := 0; i < len(report.DiskMoves) && !c.dry && failed == nil; i++ {
		if failed = e.moveToDisk(ctx, &report.DiskMoves[i]); failed == nil {
			report.DisksDone++
		}
	}
	return errors.Join(c.print(e, report, func(w io.Writer) {
		if !writeOwnBalance(ctx, e, w) || len(report.Moves) > 0 {
			report.writeVolumes(w, c.dry)
		}
		report.writeShards(w, c.dry)
		report.writeDisks(w, c.dry)
	}), failed)
}

func (r *balanceReport) writeVolumes(w io.Writer, dry bool) {
	if len(r.Moves) == 0 {
		fmt.Fprintln(w, "The slots are used evenly.")
		return
	}
	t := newTable(">VOLUME", "FROM", "TO")
	for i, m := range r.Moves {
		if dry || i < r.Done {
			t.add(m.VolumeID, m.From, m.To)
		}
	}
	if t.write(w); !dry {
		fmt.Fprintf(w, "%s moved.\n", count(r.Done, "volume"))
	}
}

func (r *balanceReport) writeShards(w io.Writer, dry bool) {
	if len(r.ShardMoves) == 0 {
		return
	}
	t := newTable(">VOLUME", ">SHARD", "FROM", "TO")
	for i, m := range r.ShardMoves {
		if dry || i < r.ShardsDone {
			t.add(m.VolumeID, m.Shard, m.From, m.To)
		}
	}
	if t.write(w); !dry {
		fmt.Fprintf(w, "%s moved.\n", count(r.ShardsDone, "shard"))
	}
}

// writeOwnBalance reports whether the masters balance the shards by themselves, and says how far they are.
func writeOwnBalance(ctx context.Context, e *Env, w io.Writer) bool {
	o, err := e.Client.Overview(ctx)
	if err != nil || o.Survive.Losses == 0 || o.DataShards == 0 {
		return false
	}
	left := "No move is planned at the moment: weed status shows when there is one."
	if i := slices.IndexFunc(o.Work, func(work wire.Work) bool { return work.Kind == wire.WorkBalance }); i >= 0 {
		left = size(o.Work[i].LeftBytes) + " are left to move: weed status shows the progress."
	}
	fmt.Fprintln(w, "With -survive, the store moves shards by itself, as far as it then takes more data.", left)
	return true
}
