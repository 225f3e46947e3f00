package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"weed/client"
	"weed/internal/erasure"
	"weed/internal/wire"
)

var erasureCommands = []Spec{
	{
		Name: "erasure.status", Args: "[volumeId…]", Short: "Show the policies of erasure coding, and how the volumes stand.",
		Long: "MARGIN is how many more servers may be lost. If it is negative, some blobs can't be read. With ids, the command\n" +
			"also lists each shard and its server.",
		Example: "erasure.status 3", Complete: completeVolumes,
		New: func() Command { return new(erasureStatus) },
	},
	{
		Name: "erasure.set", Args: "policy", Short: "Set the policy of erasure coding for a collection or a volume.",
		Long: "auto encodes with the scheme that the servers allow. A scheme such as 4+2 has 4 data shards and 2 parity shards.\n" +
			"copies turns coded volumes back. off encodes no more volumes, and leaves coded volumes as they are. inherit follows\n" +
			"the collection, or the masters' -erasure. The masters do the work in the background.",
		Example: "erasure.set -collection=pictures auto", Complete: func(context.Context, *Env) ([]string, error) { return namedPolicies, nil },
		New: func() Command { return new(erasureSet) },
	},
	{
		Name: "erasure.move", Short: "Move a shard of a volume to another server.",
		Long:    "The volume stays readable. If you interrupt the command, the move continues until the leader changes.",
		Example: "erasure.move -volumeId=3 -shard=0 -to=127.0.0.1:8083",
		New:     func() Command { return new(erasureMove) },
	},
	{
		Name: "erasure.giveup", Short: "Delete the blobs of a volume whose shards are permanently lost.",
		Long: "The command is for a volume that has lost more shards than its scheme survives. It deletes each blob that can't be\n" +
			"read now. Then it vacuums the volume, so that the other blobs are protected again. Run fs.verify or volume.fsck\n" +
			"first: they list what is lost. The deleted blobs stay deleted even if their shards come back.\n" +
			"If the volume has locked versions, -lost must name each server that is down with a shard.",
		Example: "erasure.giveup -volumeId=3",
		New:     func() Command { return new(erasureGiveUp) },
	},
}

// namedPolicies are the policies other than schemes.
var namedPolicies = []string{"auto", "copies", "off", "inherit"}

type erasureSet struct {
	oneVolume
	output
	collection, policy string
	dry                bool
}

func (c *erasureSet) Flags(f *Flags) {
	f.String(&c.collection, "collection", "name", "The collection; -collection= is the default one.", completeCollections)
	f.String(&c.volume, "volumeId", "id", "Or one volume. It is encoded at once, even if it is not full.", completeVolumes)
	f.Switch(&c.dry, "dryRun", "Only show which stripes of the collection would be stored again.")
	c.output.Flags(f)
	c.collection, c.volume = notGiven, notGiven
}

func (c *erasureSet) Check(args []string) (err error) {
	const policies = "auto, a scheme such as 4+2, copies, off or inherit"
	if c.policy, err = oneArg(args, "a policy ("+policies+") is"); err != nil {
		return err
	}
	if !slices.Contains(namedPolicies, c.policy) {
		if _, err := erasure.ParseScheme(c.policy); err != nil {
			return usageErrorf("a policy is %s: %v", policies, err)
		}
	}
	switch {
	case (c.collection == notGiven) == (c.volume == notGiven):
		return usageErrorf("give either -collection=name or -volumeId=id. -collection= is the default collection, " +
			"and the masters' -erasure sets the policy of all collections")
	case c.volume != notGiven && c.dry:
		return usageErrorf("-dryRun is for a collection")
	case c.volume != notGiven:
		return c.check(nil)
	}
	return nil
}

// policyReport is what erasure.set prints.
type policyReport struct {
	Collection string `json:"collection"`
	VolumeID   uint32 `json:"volumeId,omitempty"`
	Policy     string `json:"policy"`
	InForce    string `json:"inForce"`         // differs from Policy for inherit
	Waits      string `json:"waits,omitempty"` // why the cluster is too small for the policy
}

// fewestShards is the size of the smallest scheme that auto chooses, 2+1.
const fewestShards = 3

// checkServers notes if the cluster has too few servers for the policy. The policy stays, because servers may be added later.
func (r *policyReport) checkServers(ctx context.Context, e *Env) error {
	needed := fewestShards
	if scheme, err := erasure.ParseScheme(r.InForce); err == nil {
		needed = scheme.Shards()
	} else if r.InForce != "auto" {
		return nil
	}
	servers, err := e.Client.AllServers(ctx)
	if err == nil && len(servers) < needed {
		r.Waits = fmt.Sprintf("%s needs at least %d volume servers, and the cluster has %d", r.InForce, needed, len(servers))
	}
	return err
}

func (c *erasureSet) Run(ctx context.Context, e *Env) error {
	if c.volume != notGiven {
		return c.setVolume(ctx, e)
	}
	if c.dry {
		return c.rehearse(ctx, e)
	}
	if err := e.Client.SetCollectionErasure(ctx, c.collection, c.policy); err != nil {
		return oldMaster(err)
	}
	status, err := erasureOf(ctx, e)
	if err != nil {
		return err
	}
	r := policyReport{Collection: c.collection, Policy: c.policy, InForce: status.Default}
	if policy, ok := status.Collections[c.collection]; ok {
		r.InForce = policy
	}
	if err := r.checkServers(ctx, e); err != nil {
		return err
	}
	var notes volumeNotes
	for i := range status.Volumes {
		if v := &status.Volumes[i]; v.Collection == c.collection && v.Wish != "inherit" {
			notes.add("the volume's own policy, "+v.Wish+", stays in force", v.VolumeID)
		} else if v.Collection == c.collection && v.Waits != "" {
			notes.add(stepOf(v), v.VolumeID)
		}
	}
	return c.print(e, r, func(w io.Writer) {
		r.write(w, collectionName(c.collection), "each of its volumes", whenEncoded(&status))
		notes.write(w)
	})
}

// rehearse shows the sets that the policy dissolves. An inherited scheme comes from a flag, and changes no existing data.
func (c *erasureSet) rehearse(ctx context.Context, e *Env) error {
	status, err := erasureOf(ctx, e)
	if err != nil {
		return err
	}
	var sum wire.Dissolving
	copies := c.policy == "copies" || c.policy == "inherit" && status.Default == "copies"
	scheme, unnamed := erasure.ParseScheme(c.policy)
	for _, s := range status.Sets {
		if s.Collection == c.collection && (copies || unnamed == nil && s.Scheme != scheme.String()) {
			sum = wire.Dissolving{Sets: sum.Sets + 1, Bytes: sum.Bytes + s.Size, Seconds: sum.Seconds + s.DissolveSeconds}
		}
	}
	return c.print(e, sum, func(w io.Writer) {
		fmt.Fprintf(w, "Nothing was changed%s.\n", cmp.Or(dissolvingText(sum, "would"), ". No stripes would dissolve"))
	})
}

func (c *erasureSet) setVolume(ctx context.Context, e *Env) error {
	if err := e.Client.SetVolumeErasure(ctx, c.id, c.policy); err != nil {
		return oldMaster(err)
	}
	status, err := erasureOf(ctx, e, c.id)
	if err != nil {
		return err
	}
	v, when := &status.Volumes[0], "now"
	if c.policy == "inherit" {
		when = whenEncoded(&status)
	}
	r := policyReport{Collection: v.Collection, VolumeID: c.id, Policy: c.policy, InForce: v.Policy}
	if err := r.checkServers(ctx, e); err != nil {
		return err
	}
	return c.print(e, r, func(w io.Writer) { r.write(w, fmt.Sprint("volume ", c.id), "the volume", when) })
}

// write says what the policy of an owner does to its volumes.
func (r *policyReport) write(w io.Writer, owner, volumes, when string) {
	if r.Policy == "inherit" {
		fmt.Fprintf(w, "The policy of %s is inherited now: %s.\n", owner, r.InForce)
	} else {
		fmt.Fprintf(w, "The policy of %s is %s now.\n", owner, r.InForce)
	}
	if r.Waits != "" {
		fmt.Fprintf(w, "Warning: %s. Nothing is encoded with this policy until you add servers.\n", r.Waits)
		return
	}
	switch r.InForce {
	case "off":
		fmt.Fprintln(w, "No encoding begins. What is erasure-coded stays so; the policy copies turns it back.")
		return
	case "copies":
		fmt.Fprintf(w, "The masters turn %s back into copies if it is erasure-coded. Copies take more space.\n", volumes)
	case "auto":
		fmt.Fprintf(w, "The masters encode %s %s. They choose a scheme that the servers allow, and keep the copies if none fits.\n", volumes, when)
	default:
		fmt.Fprintf(w, "The masters encode %s with %s %s.\n", volumes, r.InForce, when)
	}
	fmt.Fprintln(w, "All blobs are served meanwhile. erasure.status shows the progress.")
}

type erasureMove struct {
	oneVolume
	output
	shard, to string
	number    int
}

func (c *erasureMove) Flags(f *Flags) {
	c.oneVolume.Flags(f)
	f.String(&c.shard, "shard", "number", "The shard, as erasure.status numbers it.", nil)
	f.String(&c.to, "to", "host:port", "The server to move it to. It must have no other shard of the volume.", completeServers)
	c.output.Flags(f)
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
	m := client.ShardMove{VolumeID: c.id, Shard: c.number, To: c.to}
	if err := e.moveShard(ctx, &m); err != nil {
		return err
	}
	return c.print(e, m, func(w io.Writer) { fmt.Fprintf(w, "Shard %d of volume %d is on %s.\n", c.number, c.id, c.to) })
}

// moveShard waits until a shard has moved, and notes from where.
func (e *Env) moveShard(ctx context.Context, m *client.ShardMove) error {
	return e.poll(ctx, func() (progress string, done bool, err error) {
		p, err := e.Client.MoveShard(ctx, m.VolumeID, m.Shard, m.To)
		if p.From != "" {
			m.From = p.From
		}
		if p.Doing != "" {
			progress = fmt.Sprintf("volume %d: %s", m.VolumeID, p.Doing)
		}
		return progress, p.Done, oldMaster(err)
	})
}

type erasureGiveUp struct {
	oneVolume
	output
	consent
	lost []string
}

func (c *erasureGiveUp) Flags(f *Flags) {
	c.oneVolume.Flags(f)
	f.List(&c.lost, "lost", "The servers that are lost permanently, each as host:port. Needed to destroy locked versions.", completeServers)
	c.consent.Flags(f)
	c.output.Flags(f)
}

func (c *erasureGiveUp) Check(args []string) error { return c.check(args) }

// giveUpReport is what erasure.giveup prints.
type giveUpReport struct {
	ID     uint32   `json:"id"`
	Blobs  int64    `json:"blobs"`            // that were deleted
	Vacuum string   `json:"vacuum,omitempty"` // why the vacuum is not done yet
	Locked []string `json:"locked,omitempty"` // the buckets with locked versions in the volume
}

// lostVolume returns the volume, or says why none of its blobs may be given up.
func (c *erasureGiveUp) lostVolume(ctx context.Context, e *Env) (*client.Volume, error) {
	volumes, err := listDecidedVolumes(ctx, e, c.id)
	if err != nil {
		return nil, err
	}
	switch v := &volumes[0]; {
	case len(v.Shards()) == 0:
		return nil, fmt.Errorf("volume %d is not erasure-coded, so there is nothing to give up", c.id)
	case !slices.ContainsFunc(v.Copies, func(at client.VolumeCopy) bool { return at.Server == v.Primary && !at.Stray }):
		return nil, fmt.Errorf("the primary of volume %d is down: start one of the servers with its index (%s)", c.id, strings.Join(v.Erasure.Members, " "))
	case v.Erasure.Margin >= 0 || v.Erasure.MissingShards() <= v.Erasure.Parity():
		return nil, fmt.Errorf("volume %d has enough shards for all its blobs, so there is nothing to give up", c.id)
	default:
		return v, nil
	}
}

// vacuumTries is how often erasure.giveup asks for its vacuum. A follower refuses until it has learned that the deletions are committed.
const vacuumTries = 20

func (c *erasureGiveUp) vacuum(ctx context.Context, e *Env) (skipped []client.SkippedVolume, err error) {
	tries := 0
	err = e.poll(ctx, func() (progress string, done bool, err error) {
		skipped, err = e.Client.VacuumReport(ctx, client.VacuumOptions{Volume: c.id, GarbageThreshold: new(0.0)})
		if tries++; err != nil && tries < vacuumTries {
			return "", false, nil
		}
		return "", true, err
	})
	return skipped, err
}

func (c *erasureGiveUp) Run(ctx context.Context, e *Env) error {
	v, err := c.lostVolume(ctx, e)
	if err != nil {
		return err
	}
	fmt.Fprintln(e.Err, "fs.verify lists the files that are lost, and volume.fsck lists the blobs. Save these lists first.")
	if down := downHolders(*v.Erasure); len(down) > 0 {
		fmt.Fprintf(e.Err, "These servers are down with shards of the volume: %s. If they can be started again, do that instead.\n", strings.Join(down, " "))
	}
	locks := e.locksIn(ctx, c.id)
	if len(locks.buckets) > 0 {
		fmt.Fprintf(e.Err, "These buckets have locked versions in the volume: %s.\n", strings.Join(locks.buckets, " "))
	}
	if locks.unknown != nil {
		fmt.Fprintf(e.Err, "The volume may hold locked versions: %v.\n", locks.unknown)
	}
	if err := c.checkLost(ctx, e, v, &locks); err != nil {
		return err
	}
	plan := fmt.Sprintf("Volume %d lacks %d of its %d shards. This deletes for ever each of its blobs that can't be read now",
		c.id, v.Erasure.MissingShards(), len(v.Shards()))
	if locks.mayExist() {
		plan += ", even those of locked versions"
	}
	if err := c.obtain(ctx, e, plan); err != nil {
		return err
	}
	// While the question was open, servers may have come back or stopped, and versions may have been locked.
	if !c.yes && !locks.mayExist() {
		if locks = e.locksIn(ctx, c.id); locks.mayExist() {
			return errors.New("nothing was deleted, because the volume may hold locked versions now: run the command again")
		}
	}
	if v, err = c.lostVolume(ctx, e); err == nil {
		err = c.checkLost(ctx, e, v, &locks)
	}
	if err != nil {
		return err
	}
	r := giveUpReport{ID: c.id, Locked: locks.buckets}
	if r.Blobs, err = e.Client.GiveUpLost(ctx, v.Primary, c.id); err != nil {
		return fmt.Errorf("%s deleted, and then: %w. Run the command again", count(int(r.Blobs), "blob was", "blobs were"), explain(err))
	}
	skipped, failed := c.vacuum(ctx, e)
	if failed != nil {
		r.Vacuum = failed.Error()
		failed = fmt.Errorf("the vacuum has failed: run volume.vacuum -garbageThreshold=0 -volumeId=%d", c.id)
	} else if len(skipped) > 0 {
		r.Vacuum = skipped[0].Reason
	}
	return errors.Join(c.print(e, r, func(w io.Writer) {
		fmt.Fprintf(w, "%s of volume %d deleted.\n", count(int(r.Blobs), "lost blob"), c.id)
		if r.Vacuum != "" {
			fmt.Fprintf(w, "The vacuum is not done yet: %s.\n", r.Vacuum)
		}
		fmt.Fprintf(w, "erasure.status %d shows when the other blobs are protected again.\n", c.id)
	}), failed)
}
