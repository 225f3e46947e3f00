package shell

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"time"

	"weed/client"
	"weed/internal/blob"
)

var erasureCommands = []Spec{
	{
		Name: "erasure.list", Args: "[volumeId]", Short: "Show the policies of erasure coding, and how the volumes stand.",
		Long:    "MARGIN is how many more servers a volume may lose. With an id, the command also lists that volume's shards.",
		Example: "erasure.list 3", Complete: completeVolumes,
		New: func() Command { return new(erasureList) },
	},
	{
		Name: "erasure.set", Args: "policy", Short: "Erasure-code a volume or a collection, or turn it back into copies.",
		Long: "The policy is one of these. The masters work in the background, and erasure.list shows their progress.\n" +
			"  auto     encode with the best scheme that the servers allow\n" +
			"  4+2      encode with so many data and parity shards, also volumes that have another scheme\n" +
			"  copies   turn coded volumes back into copies\n" +
			"  off      encode no more volumes, and leave coded volumes as they are\n" +
			"  inherit  a volume follows its collection, and a collection follows the masters' -erasure\n" +
			"A volume is encoded at once. The volumes of a collection are encoded when they are full or quiet.",
		Example: "erasure.set -collection=pictures auto",
		New:     func() Command { return new(erasureSet) },
	},
	{
		Name: "erasure.move", Short: "Move a shard of a volume to another server.",
		Example: "erasure.move -volume=3 -shard=0 -to=127.0.0.1:8081",
		New:     func() Command { return new(erasureMove) },
	},
}

type erasureList struct {
	output
	id uint32 // 0 for all volumes
}

func (c *erasureList) Check(args []string) error {
	ids, err := parseVolumes(args)
	if len(ids) > 1 {
		return usageErrorf("give one volume id, or none for all volumes")
	} else if len(ids) == 1 {
		c.id = ids[0]
	}
	return err
}

func (c *erasureList) Run(ctx context.Context, e *Env) error {
	status, err := e.Client.Erasure(ctx, c.id)
	if err != nil {
		return explain(oldMaster(err))
	}
	return c.print(e, status, func(w io.Writer) {
		if c.id == 0 {
			fmt.Fprintf(w, "The default policy is %s. A volume is quiet after %s without a write.\n", status.Default,
				time.Duration(status.AfterSeconds)*time.Second)
			for _, name := range slices.Sorted(maps.Keys(status.Collections)) {
				fmt.Fprintf(w, "Collection %q has the policy %s.\n", name, status.Collections[name])
			}
		}
		if len(status.Volumes) == 0 {
			fmt.Fprintln(w, "No volume is erasure-coded, or has a policy that encodes it.")
			return
		}
		writeErasureVolumes(w, status.Volumes)
		if shards := status.Volumes[0].Shards; c.id != 0 && len(shards) > 0 {
			t := newTable(">SHARD", "SERVER", "STATE", ">SIZE")
			for _, s := range shards {
				t.add(s.Number, s.Server, s.State, size(uint64(s.Bytes)))
			}
			fmt.Fprintln(w)
			t.write(w)
		}
	})
}

// writeErasureVolumes writes a table, and below it each explanation once, with the volumes that share it.
func writeErasureVolumes(w io.Writer, volumes []client.ErasureVolume) {
	t := newTable(">ID", "COLLECTION", ">SIZE", "POLICY", "STATE", "SCHEME", ">MARGIN", "DOING")
	var notes []string
	about := map[string][]uint32{}
	for _, v := range volumes {
		t.add(v.VolumeID, v.Collection, size(v.Size), v.Policy, v.State, v.Scheme, v.Margin, v.Doing)
		for _, note := range []string{v.Reason, cmp.Or(v.Failure, v.Waits)} {
			if note != "" && about[note] == nil {
				notes = append(notes, note)
			}
			about[note] = append(about[note], v.VolumeID)
		}
	}
	t.write(w)
	for _, note := range notes {
		if ids := about[note]; len(ids) == 1 {
			fmt.Fprintf(w, "Volume %d: %s.\n", ids[0], note)
		} else {
			fmt.Fprintf(w, "Volume %d and %d more: %s.\n", ids[0], len(ids)-1, note)
		}
	}
}

type erasureSet struct {
	collection, volume, policy string
	id                         uint32
}

func (c *erasureSet) Flags(f *Flags) {
	f.String(&c.collection, "collection", "name", "The collection; -collection= is the default one.", completeCollections)
	f.String(&c.volume, "volume", "id", "The volume.", completeVolumes)
	c.collection, c.volume = notGiven, notGiven
}

func (c *erasureSet) Check(args []string) error {
	switch {
	case (c.collection == notGiven) == (c.volume == notGiven):
		return usageErrorf("give either -collection or -volume")
	case len(args) != 1:
		return usageErrorf("give one policy: auto, a scheme such as 4+2, copies, off or inherit")
	case c.volume != notGiven:
		id, err := blob.ParseVolumeID(c.volume)
		if err != nil || id == 0 {
			return usageErrorf("-volume: %q is not a volume id", c.volume)
		}
		c.id = uint32(id)
	}
	c.policy = args[0]
	return nil
}

func (c *erasureSet) Run(ctx context.Context, e *Env) (err error) {
	what := fmt.Sprint("Volume ", c.id)
	if c.id != 0 {
		err = e.Client.SetVolumeErasure(ctx, c.id, c.policy)
	} else {
		what, err = fmt.Sprintf("Collection %q", c.collection), e.Client.SetCollectionErasure(ctx, c.collection, c.policy)
	}
	if err != nil {
		return explain(oldMaster(err))
	}
	fmt.Fprintf(e.Out, "%s has the policy %s. erasure.list shows the progress.\n", what, c.policy)
	return nil
}

type erasureMove struct {
	oneVolume
	shard, to string
	number    int
}

func (c *erasureMove) Flags(f *Flags) {
	c.oneVolume.Flags(f)
	f.String(&c.shard, "shard", "number", "The shard, as erasure.list numbers it.", nil)
	f.String(&c.to, "to", "host:port", "The server to move it to.", completeServers)
}

func (c *erasureMove) Check(args []string) (err error) {
	if err := c.check(args, "shard", c.shard, "to", c.to); err != nil {
		return err
	}
	if c.number, err = strconv.Atoi(c.shard); err != nil || c.number < 0 {
		return usageErrorf("-shard: %q is not the number of a shard", c.shard)
	}
	return nil
}

func (c *erasureMove) Run(ctx context.Context, e *Env) (err error) {
	if c.to, err = e.findServer(ctx, c.to); err != nil {
		return err
	}
	if _, err = e.follow(ctx, func() (client.Copying, error) { return e.Client.MoveShard(ctx, c.id, c.number, c.to) }); err != nil {
		return err
	}
	fmt.Fprintf(e.Out, "Shard %d of volume %d is on %s.\n", c.number, c.id, c.to)
	return nil
}
