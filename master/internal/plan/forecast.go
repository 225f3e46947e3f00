package plan

import (
	"cmp"
	"fmt"
	"iter"
	"net"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/text/amount"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
)

// A future is a state of the store for which a forecast is wanted.
type future struct {
	from, to blob.Placement // volumes with the default placement from get the placement to
	lost     state.ServerID // a server that has failed, or ""

	account *space.Account
	layouts []space.Layout
	encodes bool
	shards  int64 // the size of the shards that are replaced because they have too little parity
	live    int64 // the data in these shards
	recoded int64 // the data of the coded volumes and sets that need new shards
}

// open gives a future its account and its layouts.
func (u *future) open(c *Cluster) {
	var servers []space.Server
	for _, s := range c.Servers {
		if s.Presence >= place.Unknown && !s.Draining && s.Name != u.lost {
			host, _, _ := net.SplitHostPort(s.Address)
			one := space.Server{Name: string(s.Name), Host: host, Disks: s.Disks}
			if s.Machine != "" {
				one.Machine = s.DataCenter + "/" + s.Rack + "/" + s.Machine
			}
			servers = append(servers, one)
		}
	}
	if c.Flag.Encodes() {
		for _, scheme := range c.Rule(u.to).Possible(c.Flag, len(servers)) {
			u.layouts = append(u.layouts, c.Rule(u.to).Layout(scheme))
		}
	}
	u.encodes = len(u.layouts) > 0
	u.account = space.NewAccount(servers, c.SizeLimitBytes, u.encodes)
	u.layouts = append(u.layouts, space.Copies(u.to.Copies(), u.account.Machines()))
}

// count adds a volume to the account.
func (u *future) count(f *Facts) {
	v, code, live := f.Volume, f.Volume.Coding().Code, f.liveBytes()
	pieces := make([]space.Piece, 0, place.UsualPieces)
	for i := range f.Members {
		m := &f.Members[i]
		pieces = append(pieces, space.Piece{Server: string(m.Name), Bytes: m.SizeBytes - min(m.SizeBytes, m.ShardedBytes)})
	}
	shardBytes := int64(0)
	for _, s := range f.Shards {
		pieces, shardBytes = append(pieces, space.Piece{Server: string(s.On), Bytes: uint64(s.Bytes)}), shardBytes+s.Bytes
	}
	asked := v.Asked()
	if asked == u.from {
		asked = u.to
	}
	isOutside := func(name state.ServerID) bool { return !u.account.Has(string(name)) }
	policy, _ := f.PolicyOf(v)
	var rewrites bool
	switch {
	case code.ID == 0:
		lacks := len(v.Members) < asked.Copies() || slices.ContainsFunc(v.Members, isOutside)
		rewrites = u.encodes && policy.Encodes() && v.DiskVersion == 3 || !u.encodes && asked == u.to && lacks
	case code.Scheme.Parity < asked.Copies()-1:
		rewrites, u.shards, u.live = true, u.shards+shardBytes, u.live+int64(live)
		u.recoded += int64(live)
	case f.first(func(m *Member) bool { return m.Reported && m.Code == 0 }) != nil:
		rewrites = policy.Mode != state.Copies
	case f.anyDraining(code.Holders): // even with enough servers, their machines may allow only a narrower scheme
		rewrites, u.recoded = true, u.recoded+int64(live)
	case code.Scheme.Shards() <= u.account.Servers(): // else a lost shard has no place
		rewrites = slices.ContainsFunc(code.Holders, isOutside) // it gets that shard elsewhere, which takes as much as a new code
	}
	if rewrites && (u.encodes || code.ID == 0) {
		u.account.Rewrite(live, pieces)
	} else {
		u.account.Keep(live, f.sizeBytes()-live, pieces)
	}
}

func (u *future) forecast() space.Forecast { return u.account.Forecast(u.layouts) }

// foresee counts all volumes and sets for a future.
func (u *future) foresee(c *Cluster, all iter.Seq[*Facts], sets []*SetFacts) {
	u.open(c)
	for _, f := range sets {
		u.countSet(f)
	}
	for f := range all {
		u.count(f)
	}
}

// Census returns what all volumes survive, and how much more data the store takes. The first is nil unless a server names its machine.
// The second is nil while the leader does not know all copies and shards.
func (c *Cluster) Census(all iter.Seq[*Facts], sets iter.Seq[*SetFacts]) (survival *wire.Survival, _ *wire.Space) {
	now, damaged := &future{from: c.Default, to: c.Default}, &future{from: c.Default, to: c.Default}
	if now.open(c); c.Losses > 0 && !c.Depleted && len(c.Servers) > 0 {
		damaged.lost = slices.MaxFunc(c.Servers, func(a, b *place.Server) int { return cmp.Compare(a.TotalBytes(), b.TotalBytes()) }).Name
		damaged.open(c)
	}
	if c.Machines != nil {
		survival = &wire.Survival{Machines: []int{}, Disks: []int{}, Partial: c.Blind}
	}
	stored := newTally(c, now.account)
	for f := range all {
		stored.count(f)
		if now.count(f); damaged.lost != "" {
			damaged.count(f)
		}
		if survival != nil {
			f.countSurvival(survival)
		}
	}
	var records []*state.Set
	for f := range sets {
		records = append(records, f.Set)
		stored.countSet(f)
		if now.countSet(f); damaged.lost != "" {
			damaged.countSet(f)
		}
		if survival != nil && !f.IsDissolved() {
			machines, disks := f.survives()
			countMargins(survival, machines, disks)
		}
	}
	if c.Blind {
		return survival, nil
	}
	if records != nil { // the store writes stripes, and those take narrow schemes before the encoder takes any other
		var layouts []space.Layout
		for _, scheme := range (SetWish{Placement: c.Default}).Schemes(c, slices.Values(records)) {
			layouts = append(layouts, c.Rule(c.Default).Layout(scheme))
		}
		now.layouts, damaged.layouts = slices.Concat(layouts, now.layouts), slices.Concat(layouts, damaged.layouts)
	}
	forecast := now.forecast()
	s := &wire.Space{UsableBytes: uint64(max(forecast.InPlace, 0)), BalancedBytes: uint64(max(forecast.Balanced, 0)), Stored: &stored.Stored}
	if c.Losses > 0 { // the balance makes it so
		s.UsableBytes = s.BalancedBytes
	}
	s.LossStopsWrites = damaged.lost != "" && s.UsableBytes > 0 && damaged.forecast().InPlace <= 0
	return survival, s
}

// lacking returns the disk space that is missing for a future, or 0. Shards are whole, so the data needs a margin.
func (u *future) lacking(marginBytes int64) uint64 {
	forecast := u.forecast()
	lacks := forecast.RawBytes(max(min(marginBytes, forecast.Rewritten)-forecast.InPlace, 0))
	// A volume keeps its shards unless its next shards fit. So space that suits only copies does not help it.
	if u.encodes && u.recoded > 0 {
		coded := u.account.Forecast(u.layouts[:len(u.layouts)-1])
		lacks = max(lacks, coded.RawBytes(u.recoded+min(marginBytes, u.recoded)-coded.Rewritten-coded.InPlace))
	}
	return uint64(lacks)
}

// CheckRaise returns how many more bytes the shards take if the default placement changes, and their parity has to follow. The error is
// ErrNoSpace if the disks lack that space. The sets have their new placement already.
func (c *Cluster) CheckRaise(from, to blob.Placement, all iter.Seq[*Facts], sets []*SetFacts) (moreBytes uint64, err error) {
	u := &future{from: from, to: to}
	if u.foresee(c, all, sets); u.live == 0 {
		return 0, nil
	}
	moreBytes = uint64(max(u.forecast().RawBytes(u.live)-u.shards, 0))
	if lacking := u.lacking(c.VolumeBytes); lacking > 0 {
		return moreBytes, fmt.Errorf("%w for more parity shards: the disks lack %s to encode all data again. Add a disk, or delete data. Nothing was changed",
			node.ErrNoSpace, amount.Bytes(lacking))
	}
	return moreBytes, nil
}
