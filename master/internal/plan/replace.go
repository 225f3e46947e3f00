package plan

import (
	"fmt"
	"slices"

	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
)

// A coded volume is compacted again when its tail, which is stored as copies, passes both bounds.
const (
	tailShare    = 8 // the inverse of a share of the sharded bytes
	minTailBytes = 1 << 20
)

// replace compacts a volume whose code is no longer the right one. All copies are then plain and of a new generation, the code is
// retired, and the volume is encoded again if that is wanted. replace returns true if no more members should begin to use the code.
// The group must be settled.
func (c *coded) replace() (ending bool) {
	policy, recorded := c.PolicyOf(c.Volume)
	primary := &c.Members[0]
	allPlain := c.all(func(m *Member) bool { return m.Code == 0 })
	var final, again string // why the code ends for good, or why the next code follows
	better, outdone := c.betterScheme(c.code)
	held := slices.ContainsFunc(c.code.Holders, func(name state.ServerID) bool { return c.Server(name).IsHeld() })
	switch {
	case !c.alike() || !primary.in(c.code):
		final = "completing a compaction"
	case policy.Mode == state.Copies:
		final = "turning its shards into copies"
	case primary.FileCount == 0:
		final = "compacting it, because it is empty"
	case c.nearlyEmpty() && c.count(intact) == len(c.conditions) && c.all(func(m *Member) bool { return c.free(c.Server(m.Name)).Takes(int64(c.liveBytes())) }):
		final = "compacting it, because it is nearly empty"
	case c.stuck && c.plainSource() != nil, c.hopeless():
		final = "giving up shards that can't be completed"
	case recorded && policy.Mode == state.Named && policy.Scheme != c.code.Scheme:
		again = "compacting it for the scheme " + policy.Scheme.String()
	case c.rule().Excess(c.code.Scheme, c.code.Holders) > 0 && len(c.Steps) == 0: // no move of a shard helps
		again = "compacting it, because its shards are too close together for its replication"
	case c.spansDrain() && !slices.ContainsFunc(c.code.Holders, func(name state.ServerID) bool { return c.Server(name).Paused }):
		again = "compacting it for a narrower scheme, because a server is being drained"
	case outdone && (!held || better.Parity > c.code.Scheme.Parity):
		again = "compacting it for the scheme " + better.String()
	case c.Memory.Vacuum, (c.relievesFullDisk() || c.IsVacuumDue(c.Volume.Primary, &primary.VolumeInfo)) && !c.isVacuumUseless():
		again = "vacuuming it"
	case primary.Code != 0 && primary.tailBytes() > max(minTailBytes, primary.ShardedBytes/tailShare) && !held:
		again = "compacting it, because much was written since its encoding"
	default:
		return false
	}
	if !allPlain && !c.readable() {
		if c.Memory.Vacuum { // it succeeds once an operator has given up the lost blobs, and changes nothing before
			c.compact("saving the blobs that are left")
		}
		return final != "" || c.Memory.Vacuum
	}
	if final != "" {
		c.compact(final)
		return true
	}
	// The copies take more space than the shards. So the code stays in use unless the next encoding can follow at once.
	switch obstacle := c.obstacle(); {
	case obstacle != "":
		c.Waits = obstacle
	case (!c.MayExpand || !c.Alone && c.sharesReserve()) && !allPlain && c.plainSource() == nil:
		c.Waits, c.Wait = "other volumes wait as copies for their next encoding", ForTurn
	case c.lacksCopy() != nil && !c.Alone:
		c.Waits, c.Wait = "other volumes have to free the space for its compaction first", ForTurn
	case c.lacksCopy() != nil:
		// Members that still have plain copies go on to use the code, which frees space. So may the vacuums of smaller volumes.
		c.Waits, c.Wait = "a member has too little free space for a compacted copy: free some space there", ForMemberSpace
		c.relocateIndex(c.lacksCopy())
	case c.hasTurn():
		if _, ok := c.fit(); ok {
			c.compact(again)
			return true
		}
		if c.Wait == ForOperator && c.returnsToCopies() && len(c.Steps) == 0 {
			c.compact("giving up shards that survive less than its copies")
			return true
		}
	}
	return false
}

// returnsToCopies reports whether a volume for which no better code fits gives up a switch to its shards that can't be finished. A plain member
// never confirms the holders, so duplicates would stay for ever, and could block a drain. The copies stay, so they may not use a disk's reserve.
func (c *coded) returnsToCopies() bool {
	return c.keepsCopies() && c.plainSource() != nil &&
		c.all(func(m *Member) bool { return m.Code == 0 || c.free(c.Server(m.Name)).Takes(int64(c.liveBytes())) })
}

// spansDrain reports whether a holder is being drained, and the other servers are too few for the scheme.
func (c *coded) spansDrain() bool {
	return c.anyDraining(c.code.Holders) && !c.request().HasServersFor(c.code.Scheme)
}

// sharesReserve reports whether a member or a holder has the space for the vacuum of only one volume at a time. Clients may take the space of
// each deleted shard, and the next shard then stays in the reserve.
func (c *coded) sharesReserve() bool {
	return slices.ContainsFunc(slices.Concat(c.Volume.Members, c.code.Holders), func(name state.ServerID) bool {
		s := c.Server(name)
		return s.Presence >= place.Unknown && !c.free(s).Passes(int64(c.liveBytes())+2*s.Free.Volume)
	})
}

// relocateIndex moves the index away from a member that will not get the space for a compacted copy, such as a small disk, or a disk whose
// reserve a repair has used. An index is small, so that costs little.
func (c *coded) relocateIndex(m *Member) {
	live, at := int64(c.liveBytes()), c.Server(m.Name)
	if !c.uses(m) || !c.Alone || at.Free.Passes(live-c.free(at).Frees) {
		return
	}
	w := c.replacing(m.Name)
	w.Only = func(s *place.Server) bool { return c.request().Offers(s) && c.free(s).Passes(live) }
	if places, err := c.placesForCopy(w); err == nil {
		s := c.begin(Transfer{From: m.Name, Why: forSpread}, places...)
		s.Doing = fmt.Sprintf("moving its index from %s to a disk with space for a vacuum", at.Address)
		c.add(s)
	}
}

// leastRelief is the inverse of the share of garbage from which a volume is vacuumed while the store takes no blobs.
const leastRelief = 256

// relievesFullDisk reports whether a vacuum is worth its work below the threshold, because a holder's disk is full. It must free a fair part
// of the volume, or all that the disk lacks. Otherwise every deleted blob would cause a volume to be encoded again. A store that takes no
// blobs has nothing better to do, so much less is enough then.
func (c *coded) relievesFullDisk() bool {
	primary, share := &c.Members[0], uint64(slack)
	if c.Refusing {
		share = leastRelief
	}
	return slices.ContainsFunc(c.code.Holders, func(name state.ServerID) bool {
		s := c.Server(name)
		return s.Presence >= place.Unknown && s.Free.Full() &&
			(primary.DeletedByteCount > primary.SizeBytes/share || int64(primary.DeletedByteCount)/int64(c.code.Scheme.Data) >= -s.Free.Spare)
	})
}

// hopeless reports whether no member uses the code yet, and too many shards are lost for a rebuild from the others.
func (c *coded) hopeless() bool {
	return c.count(lost, damaged) > c.code.Scheme.Parity && c.settled() && c.all(func(m *Member) bool { return m.Code == 0 })
}

// resize gives a volume one member more than its code has parity shards, so that the index and the tail survive the same losses as the
// shards. It waits until all members are coded: new members then get only the index and the tail.
func (c *coded) resize() {
	v, asked, members := c.Volume, c.Volume.Asked(), c.code.Scheme.Parity+1
	if !c.all(c.uses) || v.Wanted().Copies() == max(members, asked.Copies()) {
		return
	}
	next := c.record
	if asked.Copies() >= members {
		next.Raised, next.Before = false, state.Erasure{}.Before
		c.write(next, asked, "returning to the replication "+asked.String())
		return
	}
	raised, ok := c.request().Raised(members)
	if ok {
		next.Raised, next.Before = true, asked
		c.write(next, raised, "giving its index the replication "+raised.String())
	} else if v.Wanted().Copies() < members {
		c.Waits = place.ErrNoMembers(members).Error()
	}
}

// isVacuumUseless reports whether a disk would keep its old shard after a vacuum, and no damage asks for the vacuum.
func (c *coded) isVacuumUseless() bool {
	keepsFiles := func(name state.ServerID) bool { return c.Server(name).Free.Unfreed.Bytes > 0 }
	hasDamage := func(name state.ServerID) bool {
		return slices.ContainsFunc(c.Server(name).Disks, func(d wire.Disk) bool { return d.NeedsVacuum == uint32(c.ID) })
	}
	return slices.ContainsFunc(c.code.Holders, keepsFiles) && !slices.ContainsFunc(c.Volume.Members, hasDamage)
}
