package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"weed/client"
	"weed/client/filer"
	"weed/internal/cluster/problems"
	"weed/internal/text/spelling"
	"weed/internal/wire"
)

var giveUpCommands = []Spec{{
	Name: "disk.giveup", Short: "After a loss, name the data that can't be read, and give it up.",
	Long: "Use it only if the missing disks or servers are gone for ever. It lists the files and objects, and asks before it changes anything.\n" +
		"Then it gives up the failed disks, the volumes without a copy, and the blobs with too few shards or with damage in every copy.\n" +
		"The names stay, and their reads fail, until you upload them again or delete them.\n" +
		"If nothing is lost, it deletes the leftovers: data on the disks that the masters' records do not explain.",
	Example: "disk.giveup", New: func() Command { return new(giveUp) },
}}

// giveUp joins disk.forget, volume.forget and erasure.giveup under one question. Their rules apply unchanged.
type giveUp struct {
	noArgs
	consent
	lost []string

	disks   []wire.ServerDisk
	volumes []client.Volume
	damage  lostToDamage
	locked  []uint32 // the volumes of which the plan has said that they may hold locked versions
}

func (c *giveUp) Flags(f *Flags) {
	f.List(&c.lost, "lost", "The servers that are lost permanently, each as host:port. Needed to destroy locked versions.", completeServers)
	c.consent.Flags(f)
}

func (c *giveUp) Run(ctx context.Context, e *Env) error {
	var s survey
	err := e.awaitDecision(ctx, func() (decided bool, err error) {
		switch s, err = takeSurvey(ctx, e); {
		case err != nil:
			return false, err
		case s.overview == nil:
			return false, errors.New("the masters have no leader: start them, or see weed help recover")
		case s.overview.Awaits != "": // these servers may need an operator
			return false, errUndecided
		}
		return s.overview.Survival == nil || !s.overview.Survival.Partial, nil
	})
	if err != nil {
		return err
	}
	if s.has(problems.PermissionDenied) {
		return errors.New("nothing was given up, because a volume server has no permission to open its files: weed status says how to correct that")
	}
	if err := checkNeededDisks(e, s.overview); err != nil {
		return err
	}
	if c.volumes, err = listDecidedVolumes(ctx, e); err != nil {
		return err
	}
	if err := c.damage.find(ctx, e, &s, c.volumes); err != nil {
		return err
	}
	c.volumes = slices.DeleteFunc(c.volumes, func(v client.Volume) bool { return isLeftoverColumn(&v, s.overview) })
	up := countColumns(c.volumes)
	if c.volumes = slices.DeleteFunc(c.volumes, func(v client.Volume) bool { return !up.isLost(&v) && !c.damage.has(v.ID) }); len(c.volumes) == 0 {
		if len(s.overview.Leftovers) > 0 {
			return c.giveUpLeftovers(ctx, e, &s)
		}
		if len(c.damage.unchecked) > 0 {
			return fmt.Errorf("nothing was given up, but blobs may be lost. %s", c.damage.unchecked[0])
		}
		if c.damage.inColumns {
			_, err := fmt.Fprintln(e.Out, "Nothing was given up, because damaged fragments are repaired from the other disks. If too few are left, "+
				"upload the object again, or delete it. To name such objects:", e.advice.Command("weed check -deep"))
			return err
		}
		_, err := fmt.Fprintln(e.Out, "No volume is lost, so there is nothing to give up.")
		return err
	}
	plan, err := c.plan(ctx, e, &s)
	if err == nil {
		err = c.obtain(ctx, e, plan)
	}
	if err != nil {
		return err
	}
	return c.carryOut(ctx, e)
}

// checkNeededDisks refuses while unreadable stripes have pieces on failed disks. Such a disk may also serve data that is not lost, and
// that the list would not show. So it gets a question of its own.
func checkNeededDisks(e *Env, o *wire.Overview) error {
	var commands string
	for i := range o.Servers {
		for _, d := range o.Servers[i].Disks {
			if d.Needed > 0 && d.State != "read-only" {
				commands += "\n  " + e.advice.Command("weed disk forget "+spelling.Quote(o.Servers[i].Address)+" "+spelling.Quote(d.Dir))
			}
		}
	}
	if commands == "" {
		return nil
	}
	return errors.New("nothing was given up, because failed disks still have pieces of large objects. " +
		"If these disks will not work again, give them up first, and then repeat this command:" + commands)
}

// ofShards returns erasure.giveup for a volume, with those servers of -lost that it waits for.
func (c *giveUp) ofShards(ctx context.Context, e *Env, v *client.Volume) *erasureGiveUp {
	command := &erasureGiveUp{oneVolume: oneVolume{id: v.ID}, consent: consent{yes: true}}
	silent := e.silentHolders(ctx, v)
	for _, typed := range c.lost {
		if server, _ := e.findServer(ctx, typed); slices.Contains(silent, server) { // checkLost says which server is not named
			command.lost = append(command.lost, server)
		}
	}
	return command
}

// printLost prints the names of what can't be read, and counts the files and objects. partial says that some were not checked.
func (c *giveUp) printLost(ctx context.Context, e *Env, s *survey) (names int, partial bool, _ error) {
	unnamed := slices.Clone(c.damage.blobs)
	opts := filer.VerifyOptions{Unreadable: strings.Join(unnamed[:min(len(unnamed), maxNamedBlobs)], " ")}
	_, err := verifyNames(ctx, e, s, opts, func(event *filer.VerifyEvent) (err error) {
		if event.Failure != "" {
			partial = true
			_, err = fmt.Fprintln(e.Err, event.Failure)
		} else if event.Dangling != nil {
			if !event.Dangling.Further {
				names++
			}
			unnamed = slices.DeleteFunc(unnamed, func(fid string) bool { return withoutCookie(fid) == withoutCookie(event.Dangling.FID) })
			_, err = fmt.Fprintln(e.Out, danglingText(event.Dangling))
		}
		return err
	})
	if err != nil {
		return 0, false, fmt.Errorf("nothing was given up, because the lost files and objects can't be listed: %w", explain(err))
	}
	for _, fid := range unnamed {
		fmt.Fprintln(e.Out, "the blob", fid)
	}
	return names, partial, nil
}

// plan prints the names of what is lost, and returns the question.
func (c *giveUp) plan(ctx context.Context, e *Env, s *survey) (string, error) {
	names, _, err := c.printLost(ctx, e, s)
	if err != nil {
		return "", err
	}
	var ids, buckets []string
	for i := range c.volumes {
		v := &c.volumes[i]
		ids = append(ids, fmt.Sprint(v.ID))
		locks := e.locksIn(ctx, v.ID)
		switch {
		case (c.damage.has(v.ID) || copiesOf(v) == 0) && locks.mayExist(): // after server.giveup, the masters no longer wait for a server
			err = checkDownServers(ctx, e, s, c.lost)
		case lacksShards(v) && copiesOf(v) > 0:
			err = c.ofShards(ctx, e, v).checkLost(ctx, e, v, &locks)
		}
		if err != nil {
			return "", err
		}
		if buckets = append(buckets, locks.buckets...); locks.mayExist() {
			c.locked = append(c.locked, v.ID)
		}
	}
	plan := fmt.Sprintf("This gives up the data of the %s listed, and all other blobs that can't be read in %s (%s), even if their disks come back",
		count(names, "file or object", "files and objects"), count(len(ids), "volume"), someOf(ids))
	if slices.Sort(buckets); len(buckets) > 0 {
		plan += ". That includes locked versions in " + strings.Join(slices.Compact(buckets), ", ")
	} else if len(c.locked) > 0 {
		plan += ". That may include locked versions"
	}
	plan += c.damage.warning()
	list, err := e.disks(ctx)
	for _, d := range list.Disks {
		// A disk that still serves volumes has data that is not lost, and that is not in the list.
		if d.IsBroken() && d.Volumes+d.Shards == 0 && !d.HoldsState && (d.Role == "" || d.Role == wire.RoleMachine) {
			c.disks, plan = append(c.disks, d), plan+fmt.Sprintf(". It gives up the disk of %s on %s", d.Dir, d.Server)
		}
	}
	return plan, err
}

func (c *giveUp) carryOut(ctx context.Context, e *Env) error {
	for i := range c.volumes { // while the question was open, versions may have been locked
		if id := c.volumes[i].ID; !slices.Contains(c.locked, id) {
			if locks := e.locksIn(ctx, id); locks.mayExist() {
				return fmt.Errorf("nothing was given up, because volume %d may hold locked versions now: run the command again", id)
			}
		}
	}
	for _, d := range c.disks {
		if _, err := e.Client.CommandDisk(ctx, d.Server, wire.DiskCommand{Op: wire.DiskForget, Dir: d.Dir}); err != nil {
			return explain(err)
		}
	}
	quiet := *e // the plan has said all that these commands say before their questions
	quiet.Err = io.Discard
	var failures []error
	for i := range c.volumes {
		var err error
		if v := &c.volumes[i]; c.damage.has(v.ID) {
			err = giveUpDamaged(ctx, e, v)
		} else if copiesOf(v) > 0 {
			err = c.ofShards(ctx, e, v).Run(ctx, &quiet)
		} else if err = c.forgetVolume(ctx, e, v); err == nil {
			fmt.Fprintf(e.Out, "Volume %d is given up.\n", v.ID)
		}
		if err != nil {
			failures = append(failures, explain(err))
		}
	}
	if len(failures) > 0 {
		return fmt.Errorf("%d of %s not given up: %w", len(failures), count(len(c.volumes), "volume was", "volumes were"), failures[0])
	}
	c.awaitRemoval(ctx, e)
	recountLostFiles(ctx, e)
	_, err := fmt.Fprintln(e.Out, "Upload the listed files and objects again, or delete them. Once they are deleted, weed restore can bring them back.")
	return err
}

// awaitRemoval waits until the masters no longer list the volumes as lost. Before that, a check expects them back, and does not count their files.
func (c *giveUp) awaitRemoval(ctx context.Context, e *Env) {
	tries := 0
	_ = e.poll(ctx, func() (progress string, done bool, _ error) { // the count that follows reports masters that fail
		now, err := listVolumesWithShards(ctx, e)
		tries++
		return "", tries == forgetTries || !slices.ContainsFunc(now, func(v client.Volume) bool {
			return isLost(&v) && slices.ContainsFunc(c.volumes, func(given client.Volume) bool { return given.ID == v.ID })
		}), err
	})
}

// forgetTries is how often the leader is asked. It hears of a forgotten disk with the next heartbeat of that disk's server.
const forgetTries = 20

func (c *giveUp) forgetVolume(ctx context.Context, e *Env, v *client.Volume) error {
	tries := 0
	return e.poll(ctx, func() (progress string, done bool, err error) {
		if err = e.Client.ForgetVolume(ctx, v.ID); isColumn(v) && errors.Is(err, client.ErrNotFound) { // it has gone with its set
			return "", true, nil
		}
		if tries++; len(c.disks) > 0 && tries < forgetTries && client.RefusalOf(err) == wire.RefusedBrokenDisk {
			return "", false, nil
		}
		return "", true, err
	})
}
