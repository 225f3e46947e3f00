package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"weed/internal/cluster/space"
	"weed/internal/disk/iosched"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
)

// condition is how a piece stands on its recorded server.
type condition uint8

const (
	intact   condition = iota
	unlisted           // the holder is up, and has not listed its shards yet; or the member is not known to be in sync
	damaged
	absent // the holder is down, but expected back
	lost   // the holder is up without the shard, or has been down for too long
)

// condition returns how a shard stands, as far as a step may rely on that.
func (f *Facts) condition(code *state.Code, number int) condition {
	if at := f.Server(code.Holders[number]); at.Presence != place.Unknown {
		return f.standing(at, code, number)
	}
	return unlisted
}

// listed returns a shard of a code as its holder has last listed it, or nil.
func (f *Facts) listed(code *state.Code, number int) *Shard {
	for i := range f.Shards {
		if s := &f.Shards[i]; s.Number == number && s.Code == code.ID && s.On == code.Holders[number] {
			return s
		}
	}
	return nil
}

// standing is condition for margins and reports. Under writes the leader is often fetching a list, and the last list counts meanwhile.
func (f *Facts) standing(at *place.Server, code *state.Code, number int) condition {
	s := f.listed(code, number)
	switch {
	case at.Presence == place.Unknown && at.Unlisted:
		return unlisted
	case at.Presence == place.Away && !at.Draining:
		return absent
	case at.Presence < place.Unknown || s == nil:
		return lost
	case s.Damaged:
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
func (c *coded) lacksBlocks() bool {
	return c.count(intact, unlisted) < c.code.Scheme.Data && c.readable() && c.plainSource() == nil
}

func (c *coded) uses(m *Member) bool { return m.Code == c.code.ID }

// plainSource returns a member with a plain copy of the code's generation, or nil.
func (c *coded) plainSource() *Member {
	return c.first(func(m *Member) bool { return m.Code == 0 && m.in(c.code) && c.current(m) })
}

// tend keeps a code whole and in use, or replaces it.
func (c *coded) tend() {
	policy, _ := c.PolicyOf(c.Volume)
	c.frees = policy.Mode != state.Copies
	if c.all(func(m *Member) bool { return m.Reported && m.Code == 0 && !m.in(c.code) }) {
		// A member that has left the generation refuses a late order to use the code. But a member that is missing, or is
		// being seeded, may still read from the shards.
		if c.Waits = waitsForGroup; c.settled() {
			c.Waits = ""
			next, _ := c.betterScheme(c.code)
			c.writeCode(state.Code{Scheme: next}, "retiring its shards")
		}
		return
	}
	var where []string
	for n, holder := range c.code.Holders {
		at := c.Server(holder)
		standing := c.standing(at, c.code, n)
		if standing != intact {
			where = append(where, at.Address)
		}
		if standing == lost && c.count(lost) <= c.code.Scheme.Parity { // data beyond repair must not keep its new uploads out
			c.reserveFor(at, c.Servers, int64(c.shardBytes(c.code)))
		}
	}
	c.Margin, c.Missing = c.code.Scheme.Parity-len(where), len(where)
	c.relocate()
	c.tellHolders()
	switch {
	case c.Growing: // after a server was split, its other disks are about to report the shards that it lacks
		if c.Missing > 0 {
			c.Waits = waitsForDisks
		}
	case (len(c.Steps) == 0 || c.Steps[0].Action != Write) && !c.hopeless(): // a shard that has turned up need not be built
		c.rebuild()
	}
	c.explain(slices.DeleteFunc(where, func(address string) bool { return address == "" }))
	c.deleteShards()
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
	return c.Server(c.code.Holders[number]).Draining || c.movedTo(c.code, number) != nil
}

// others returns the shards of the recorded code that are not on their recorded holders.
func (c *coded) others() []Shard {
	return slices.DeleteFunc(slices.Clone(c.Shards), func(s Shard) bool {
		return s.Code != c.code.ID || s.Number < 0 || s.Number >= len(c.code.Holders) || c.code.Holders[s.Number] == s.On ||
			c.Server(s.On).Presence != place.Ready
	})
}

// relocate records a shard that another server has, if the recorded holder lacks it or is to give it up. That ends each rebuild and each
// move, so neither needs the leader's memory.
func (c *coded) relocate() {
	for _, s := range c.others() {
		holders := slices.Clone(c.code.Holders)
		if i := slices.Index(holders, s.On); i >= 0 && c.conditions[i] != lost {
			continue
		} else if i >= 0 {
			holders[i] = ""
		}
		holders[s.Number] = s.On
		needed := c.conditions[s.Number] >= damaged
		// A shard that breaks the rule for racks is better than none. But a shard that is only moved must keep that rule.
		better := c.conditions[s.Number] == intact && c.leaves(s.Number) && !c.Server(s.On).Draining && c.noWorse(c.code, holders) &&
			(c.Server(c.code.Holders[s.Number]).Draining || c.movedTo(c.code, s.Number) == c.Server(s.On))
		// Where some blocks can't be computed, a shard without them still protects all other blobs.
		partial := c.conditions[s.Number] == lost && c.lacksBlocks()
		if !s.Damaged && (needed || better || c.spreadsBetter(s.Number, s.On)) || partial {
			code := *c.code
			code.Holders = holders
			c.writeCode(code, fmt.Sprintf("recording shard %d on %s", s.Number, c.Server(s.On).Address))
			return
		}
	}
}

// spreadsBetter reports whether an intact duplicate of a shard keeps the rule for machines, racks and data centers better than the recorded
// shard. Such a duplicate takes over even on a draining server, and then needs a good place to leave it.
func (c *coded) spreadsBetter(number int, on state.ServerID) bool {
	moved := *c.code
	moved.Holders = slices.Clone(moved.Holders)
	moved.Holders[number] = on
	s := c.listed(&moved, number)
	return s != nil && !s.Damaged && !slices.Contains(c.code.Holders, on) && !c.noWorse(&moved, c.code.Holders)
}

// knowsHolders reports whether a member looks for the shards where the record has them.
func (c *coded) knowsHolders(m *Member) bool {
	return m.Holders == wire.HashHolders(names(c.code.Holders))
}

func (c *coded) use(m *Member, doing string) {
	c.add(Step{Action: Send, Server: m.Name, Order: c.order(wire.StepUse, c.code), Doing: fmt.Sprintf(doing, c.Server(m.Name).Address)})
}

func (c *coded) tellHolders() {
	for i := range c.Members {
		if m := &c.Members[i]; c.uses(m) && !c.knowsHolders(m) {
			c.use(m, "telling %s where the shards are")
		}
	}
}

// switchMembers has the plain copies drop the part of the log that is in the shards.
func (c *coded) switchMembers() {
	for i := range c.Members {
		switch m := &c.Members[i]; {
		case m.Code != 0:
		case !c.Server(m.Name).Codes:
			c.Waits = fmt.Sprintf("the volume server %s is too old for erasure coding: upgrade it", c.Server(m.Name).Address)
		case c.count(intact) < len(c.conditions):
			c.Waits = "a full copy stays until all shards are there"
		case c.keepsCopies():
			c.Waits = cmp.Or(c.Waits, "a full copy stays, because the shards survive less than its replication")
		default:
			c.use(m, "replacing the copy on %s by the shards")
		}
	}
}

// keepsCopies reports whether plain copies stay, because the shards survive less. A full store needs their space for the better code.
func (c *coded) keepsCopies() bool {
	return !c.Tight && c.rule().Excess(c.code.Scheme, c.code.Holders) > 0
}

// rebuild builds the shards that are lost or damaged, and then those that are to move.
func (c *coded) rebuild() {
	for _, moving := range []bool{false, true} {
		for n, condition := range c.conditions {
			if !moving && (condition == lost || condition == damaged) || moving && condition == intact && c.leaves(n) && !c.holdsBack(n) {
				c.build(n)
			}
		}
	}
}

// holdsBack reports whether a shard stays on its draining holder for now. A move is wasted if the volume needs a narrower scheme anyway.
func (c *coded) holdsBack(number int) bool {
	holder := c.Server(c.code.Holders[number])
	return holder.Draining && (holder.Paused || c.spansDrain() && c.mayNarrow())
}

func (c *coded) build(number int) {
	moving := c.conditions[number] == intact
	places, err := c.placesFor(piece{code: c.code.ID, number: number})
	if err != nil {
		c.stuck, c.Waits, c.noPlace = c.stuck || !moving, err.Error(), err.Error()
		return
	}
	need := &Need{units: CopyUnits, yields: moving && !c.Server(c.code.Holders[number]).Draining, listed: true}
	if c.liveBytes() <= littleBytes {
		need.units = 1
	}
	to := c.pick(places, need)
	order := c.order(wire.StepBuild, c.code)
	order.Number, order.Partial, order.Reserve = number, c.conditions[number] == lost && c.lacksBlocks(), !moving
	switch {
	case moving:
	case c.Margin <= 0:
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
	spare := slices.IndexFunc(others, func(s Shard) bool { return s.Number == number && !s.Damaged })
	if spare >= 0 && !moving {
		order.Holders[number] = string(others[spare].On)
	}
	s := Step{Action: Send, Server: to.Name, Order: order, Doing: fmt.Sprintf("rebuilding shard %d on %s", number, to.Address),
		Need: need, Claims: space.Claims{string(to.Name): {Takes: int64(c.shardBytes(c.code))}}}
	if moving {
		s.Doing = fmt.Sprintf("moving shard %d to %s", number, to.Address)
	}
	if source := c.plainSource(); source != nil && number < c.code.Scheme.Data && !moving {
		s.Order.Source = string(source.Name)
		c.add(s)
	}
	if s.Order.Source = ""; moving || spare >= 0 || c.readable() {
		c.add(s)
	}
}

// explain says what is the matter with the shards. The text does not name the volume, so that the volumes of a failed server share it.
func (c *coded) explain(where []string) {
	if c.Missing == 0 || c.all(func(m *Member) bool { return m.Reported && !c.uses(m) }) {
		return
	}
	slices.Sort(where)
	c.Trouble.Kind, c.Trouble.Servers = wire.TroubleShardMissing, where
	c.Trouble.Reason = fmt.Sprintf("it has %d of its %d shards", len(c.conditions)-c.Missing, len(c.conditions))
	if len(where) > 0 {
		c.Trouble.Reason += fmt.Sprintf(" (missing or damaged on %s)", strings.Join(where, ", "))
	}
	switch {
	case c.Margin < 0:
		c.Trouble.Kind = wire.TroubleTooFewShards
		c.Trouble.Reason += fmt.Sprintf(", but needs %d, so some blobs can't be read: start those servers again with their directories", c.code.Scheme.Data)
	case c.stuck && c.Machines != nil:
		c.Trouble.Reason += ", and no other disk can take a shard: start those servers again, or add or replace a disk of their machines"
	case c.stuck:
		c.Trouble.Reason += ", and no other volume server can take a shard: start those servers again, or add a volume server"
	default:
		c.Trouble.Reason += ": all blobs can be read, and the masters rebuild the shards that do not come back"
	}
}
