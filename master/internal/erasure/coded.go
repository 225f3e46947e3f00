package erasure

import (
	"fmt"
	"slices"
	"strings"

	"weed/internal/cluster/space"
	"weed/internal/disk/iosched"
	"weed/internal/wire"
	"weed/master/state"
)

// condition is how a shard of the recorded code stands on its recorded holder.
type condition uint8

const (
	intact   condition = iota
	unlisted           // the holder is up, and has not listed its shards yet
	damaged
	absent // the holder is down, but expected back
	lost   // the holder is up without the shard, or has been down for too long
)

// condition returns how a shard stands.
func (f *facts) condition(code *state.Code, number int) condition {
	at := f.server(code.Holders[number])
	i := slices.IndexFunc(f.shards, func(s shard) bool { return s.on == at.name && s.Code == code.ID && s.Number == number })
	switch {
	case at.presence == unknown:
		return unlisted
	case at.presence == away && !at.draining:
		return absent
	case at.presence != ready || i < 0:
		return lost
	case f.shards[i].Damaged:
		return damaged
	}
	return intact
}

// coded is a decision on a volume that has a code on record.
type coded struct {
	*decision
	code       *state.Code
	conditions []condition // by shard number
}

func newCoded(d *decision) *coded {
	c := &coded{decision: d, code: &d.record.Code}
	for n := range c.code.Holders {
		c.conditions = append(c.conditions, d.condition(c.code, n))
	}
	return c
}

func (c *coded) count(kinds ...condition) (n int) {
	for _, condition := range c.conditions {
		if slices.Contains(kinds, condition) {
			n++
		}
	}
	return n
}

// readable reports whether there may be enough shards for a rebuild. A damaged shard still has intact blocks.
func (c *coded) readable() bool { return c.count(intact, unlisted, damaged) >= c.code.Scheme.Data }

// lacksBlocks reports whether a rebuild depends on damaged shards.
func (c *coded) lacksBlocks() bool { return c.margin < 0 && c.readable() && c.plainSource() == nil }

func (c *coded) uses(m *member) bool { return m.Code == c.code.ID }

// plainSource returns a member with a plain copy of the code's generation, or nil.
func (c *coded) plainSource() *member {
	return c.first(func(m *member) bool { return m.Code == 0 && m.in(c.code) && c.current(m) })
}

// tend keeps a code whole and in use, or replaces it.
func (c *coded) tend() {
	policy, _ := c.policyOf(c.volume)
	c.frees = policy.Mode != state.Copies
	if c.all(func(m *member) bool { return m.reported && m.Code == 0 && !m.in(c.code) }) {
		// A member that has left the generation refuses a late order to use the code. But a member that is missing, or is
		// being seeded, may still read from the shards.
		if c.waits = waitsForGroup; c.settled() {
			c.waits = ""
			next := c.code.Scheme
			if better, ok := c.betterScheme(c.code); ok {
				next = better
			}
			c.writeCode(state.Code{Scheme: next}, "retiring its shards")
		}
		return
	}
	c.margin, c.missing = c.count(intact, unlisted)-c.code.Scheme.Data, c.count(damaged, absent, lost)
	c.relocate()
	c.tellHolders()
	switch {
	case c.growing: // after a server was split, its other disks are about to report the shards that it lacks
		if c.missing > 0 {
			c.waits = waitsForDisks
		}
	case (len(c.steps) == 0 || c.steps[0].action != write) && !c.hopeless(): // a shard that has turned up need not be built
		c.rebuild()
	}
	c.explain()
	if c.count(intact) >= c.code.Scheme.Data { // with more losses, any file may help the operator
		c.deleteDuplicates()
		c.deleteUnrecorded()
	}
	if !c.settled() {
		return
	}
	if !c.replace() {
		c.switchMembers()
		c.resize()
	}
}

// leaves reports whether a shard is to leave its holder.
func (c *coded) leaves(number int) bool {
	return c.server(c.code.Holders[number]).draining || c.movedTo(c.code, number) != nil
}

// others returns the shards of the recorded code that are not on their recorded holders.
func (c *coded) others() []shard {
	return slices.DeleteFunc(slices.Clone(c.shards), func(s shard) bool {
		return s.Code != c.code.ID || s.Number < 0 || s.Number >= len(c.code.Holders) || c.code.Holders[s.Number] == s.on ||
			c.server(s.on).presence != ready
	})
}

// relocate records a shard that another server has, if the recorded holder lacks it or is to give it up. That ends each rebuild and each
// move, so neither needs the leader's memory.
func (c *coded) relocate() {
	for _, s := range c.others() {
		holders := slices.Clone(c.code.Holders)
		if i := slices.Index(holders, s.on); i >= 0 && c.conditions[i] != lost {
			continue
		} else if i >= 0 {
			holders[i] = ""
		}
		holders[s.Number] = s.on
		needed := c.conditions[s.Number] >= damaged
		// A shard that breaks the rule for racks is better than none. But a shard that is only moved must keep that rule.
		better := c.conditions[s.Number] == intact && c.leaves(s.Number) && !c.server(s.on).draining && c.noWorse(c.code, holders) &&
			(c.server(c.code.Holders[s.Number]).draining || c.movedTo(c.code, s.Number) == c.server(s.on))
		// Where some blocks can't be computed, a shard without them still protects all other blobs.
		partial := c.conditions[s.Number] == lost && c.lacksBlocks()
		if !s.Damaged && (needed || better) || partial {
			code := *c.code
			code.Holders = holders
			c.writeCode(code, fmt.Sprintf("recording shard %d on %s", s.Number, c.server(s.on).address))
			return
		}
	}
}

// knowsHolders reports whether a member looks for the shards where the record has them.
func (c *coded) knowsHolders(m *member) bool {
	return m.Holders == wire.HashHolders(names(c.code.Holders))
}

func (c *coded) use(m *member, doing string) {
	c.add(step{action: send, server: m.name, order: c.order(wire.StepUse, c.code), doing: fmt.Sprintf(doing, c.server(m.name).address)})
}

func (c *coded) tellHolders() {
	for i := range c.members {
		if m := &c.members[i]; c.uses(m) && !c.knowsHolders(m) {
			c.use(m, "telling %s where the shards are")
		}
	}
}

// switchMembers has the plain copies drop the part of the log that is in the shards.
func (c *coded) switchMembers() {
	for i := range c.members {
		switch m := &c.members[i]; {
		case m.Code != 0:
		case !c.server(m.name).codes:
			c.waits = fmt.Sprintf("the volume server %s is too old for erasure coding: upgrade it", c.server(m.name).address)
		case c.count(intact) < len(c.conditions):
			c.waits = "a full copy stays until all shards are there"
		default:
			c.use(m, "replacing the copy on %s by the shards")
		}
	}
}

// rebuild builds the shards that are lost or damaged, and then those that are to move.
func (c *coded) rebuild() {
	for _, moving := range []bool{false, true} {
		for n, condition := range c.conditions {
			if !moving && (condition == lost || condition == damaged) || moving && condition == intact && c.leaves(n) {
				c.build(n)
			}
		}
	}
}

func (c *coded) build(number int) {
	moving := c.conditions[number] == intact
	to := c.target(c.code, number)
	if to == nil {
		c.stuck = c.stuck || !moving
		c.waits = fmt.Sprintf("no volume server can take shard %d of %s: each shard needs a server of its own with free space, within the limits "+
			"for racks and data centers. Start another volume server, or choose a smaller scheme", number, c.code.Scheme)
		if c.machines != nil {
			c.waits = fmt.Sprintf("no disk can take shard %d of %s: each shard needs a disk of its own with free space, within the limits for machines, "+
				"racks and data centers. Add or replace a disk, or start the machine that is down", number, c.code.Scheme)
		}
		c.noPlace = c.waits
		return
	}
	order := c.order(wire.StepBuild, c.code)
	order.Number, order.Partial, order.Reserve = number, c.conditions[number] == lost && c.lacksBlocks(), !moving
	switch {
	case moving:
	case c.margin <= 0:
		order.Class = iosched.Urgent.String()
	default:
		order.Class = iosched.Repair.String()
	}
	for n, condition := range c.conditions {
		if condition >= absent {
			order.Holders[n] = "" // the builder need not wait for that server
		}
	}
	others := c.others()
	spare := slices.IndexFunc(others, func(s shard) bool { return s.Number == number && !s.Damaged })
	if spare >= 0 && !moving {
		order.Holders[number] = string(others[spare].on)
	}
	s := step{action: send, server: to.name, order: order, doing: fmt.Sprintf("rebuilding shard %d on %s", number, to.address),
		claims: space.Claims{string(to.name): {Takes: int64(c.shardBytes(c.code))}}}
	if moving {
		s.doing = fmt.Sprintf("moving shard %d to %s", number, to.address)
	}
	if source := c.plainSource(); source != nil && number < c.code.Scheme.Data && !moving {
		s.order.Source = string(source.name)
		c.add(s)
	}
	if s.order.Source = ""; moving || spare >= 0 || c.readable() {
		c.add(s)
	}
}

// deleteDuplicates deletes the shards that their recorded holders have too, once no member reads from the old place.
func (c *coded) deleteDuplicates() {
	// A member that reports a plain copy may have begun to use the code since, with earlier holders.
	if !c.all(func(m *member) bool {
		return m.reported && (c.knowsHolders(m) || !m.in(c.code) || !c.server(m.name).codes)
	}) {
		return
	}
	for _, s := range c.others() {
		at := c.server(s.on)
		// A duplicate adds protection while other shards are missing, unless it keeps them from the only server that is left.
		needless := c.count(intact) == len(c.conditions) || c.stuck && !at.draining && !slices.Contains(c.code.Holders, s.on)
		// The duplicate of a shard that is to move may be about to be recorded.
		if needless && c.conditions[s.Number] == intact && (!c.leaves(s.Number) || !c.mayTake(c.code, s.Number, at)) {
			c.delete(s)
		}
	}
}

// explain says what is the matter with the shards. The text does not name the volume, so that the volumes of a failed server share it.
func (c *coded) explain() {
	if c.missing == 0 || c.all(func(m *member) bool { return m.reported && !c.uses(m) }) {
		return
	}
	var where []string
	for n, condition := range c.conditions {
		if condition >= damaged && c.code.Holders[n] != "" {
			where = append(where, c.server(c.code.Holders[n]).address)
		}
	}
	slices.Sort(where)
	c.missingOn = where
	c.trouble = fmt.Sprintf("it has %d of its %d shards", len(c.conditions)-c.missing, len(c.conditions))
	if len(where) > 0 {
		c.trouble += fmt.Sprintf(" (missing or damaged on %s)", strings.Join(where, ", "))
	}
	switch {
	case c.margin < 0:
		c.trouble += fmt.Sprintf(", but needs %d, so some blobs can't be read: start those servers again with their directories", c.code.Scheme.Data)
	case c.stuck && c.machines != nil:
		c.trouble += ", and no other disk can take a shard: start those servers again, or add or replace a disk of their machines"
	case c.stuck:
		c.trouble += ", and no other volume server can take a shard: start those servers again, or add a volume server"
	default:
		c.trouble += ": all blobs can be read, and the masters rebuild the shards that do not come back"
	}
}
