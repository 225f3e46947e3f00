package redundancy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// ChangeReplication records that volumes are to have a placement. With dry it only checks and counts. If one volume has no place for its
// copies, if its shards would survive too little, or if a server is too old, the error is ErrRefused and nothing is recorded.
func (c *Controller) ChangeReplication(volumes []*state.Volume, p blob.Placement, dry bool) (client.CopiesPlan, error) {
	servers := c.look()
	for _, v := range volumes {
		if err := servers.CheckShards(v, p); err != nil {
			return client.CopiesPlan{}, err
		}
	}
	return c.Replicate(volumes, p, dry)
}

// Replicate is ChangeReplication that also takes volumes whose shards survive less than the new placement. Those are encoded again.
func (c *Controller) Replicate(volumes []*state.Volume, p blob.Placement, dry bool) (sum client.CopiesPlan, err error) {
	var steps []state.PlacementStep
	var records []state.ErasureChange // of the volumes whose members stay
	t, servers := c.term, c.look().Rehearse()
	for _, v := range volumes {
		record := v.Coding()
		switch {
		case record.Raised && v.Wanted() == p: // it now keeps the placement on the way back to copies
			record.Raised, record.Before = false, blob.Placement{}
			records = append(records, v.ChangeErasure(record))
		case record.Code.ID != 0 && p.Copies() <= record.Code.Scheme.Parity && p.Copies() < v.Asked().Copies():
			// The index needs its members as long as the shards stay. But the shards must follow the lower rule when machines join.
			record.Raised, record.Before = true, p
			records = append(records, v.ChangeErasure(record))
		}
		if record.Raised && record.Before == p || v.Placement == p && !v.Change.Pending() {
			sum.Unchanged++
		} else if f, served := c.forRehearsal(servers, v.ID); served && err == nil {
			if err = f.RehearseChange(p, &sum); v.Wanted() != p {
				steps = append(steps, term.Request(v, p))
			}
		}
	}
	if len(steps) > 0 && t.CatchingUp() {
		return sum, node.ErrCatchingUp
	} else if len(steps) > 0 {
		err = cmp.Or(t.MastersKnowChanges(), c.checkVersions(), err)
	}
	if err != nil || dry {
		return sum, err
	}
	if err := t.ChangePlacements(steps); err != nil {
		return sum, fmt.Errorf("record the replication %s: %w", p, err)
	} else if len(steps) > 0 {
		t.Log.Info("the replication of volumes is being changed", "volumes", len(steps), "replication", p.String())
	}
	for i := 0; i < len(records) && err == nil; i++ {
		err = c.write(records[i])
	}
	return sum, err
}

// CheckRaise is plan.Cluster.CheckRaise for a store that is to survive so many losses. The plan has the sets, and the bytes of all new parity.
func (c *Controller) CheckRaise(from, to blob.Placement, losses int) (sum client.CopiesPlan, err error) {
	servers := c.look()
	servers.Flag, servers.Wide = c.term.ErasurePolicyFor(losses)
	sets, err := c.Sets.rehearsePlacement(servers, to, func(s *state.Set) bool { return s.Placement == from }, &sum)
	if err == nil {
		sum.CopyBytes, err = servers.CheckRaise(from, to, c.everything(servers), sets)
	}
	return sum, err
}

// checkVersions refuses a change while a running volume server is too old for it. Any server may get a copy.
func (c *Controller) checkVersions() error {
	var addresses []string
	c.term.Tree.WalkServers(func(s topology.ServerStatus) { addresses = append(addresses, s.URL) })
	async.Each(c.term.Clock, len(addresses), func(i int) {
		if !c.isTooOld(addresses[i]) {
			addresses[i] = ""
		}
	})
	if old := slices.DeleteFunc(addresses, func(address string) bool { return address == "" }); len(old) > 0 {
		return fmt.Errorf("%w yet: %w", node.ErrRefused, tooOld(old))
	}
	return nil
}

// questionTimeout bounds a question to a volume server.
const questionTimeout = 2 * time.Second

// isTooOld reports whether a volume server answers, and does not know wire.PathVolumePlacement.
func (c *Controller) isTooOld(address string) bool {
	ctx, cancel := c.term.Clock.WithTimeout(c.term.Ctx, address, questionTimeout)
	defer cancel()
	var identity wire.ServerIdentity
	err := c.term.Probes.GetJSON(ctx, address, wire.PathIdentity, &identity)
	// The first release does not know the question.
	return err == nil && !identity.SetsPlacement || errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrInvalid)
}

// maxNamed bounds the servers that a message names.
const maxNamed = 5

func tooOld(addresses []string) error {
	names := strings.Join(addresses[:min(len(addresses), maxNamed)], ", ")
	if more := len(addresses) - maxNamed; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Errorf("these volume servers are too old to change a replication: %s. Upgrade them", names)
}
