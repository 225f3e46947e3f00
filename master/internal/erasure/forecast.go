package erasure

import (
	"cmp"
	"fmt"
	"net"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/text/amount"
	"weed/internal/wire"
	"weed/master/internal/node"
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
}

// open gives a future its account and its layouts.
func (u *future) open(c *cluster) {
	var servers []space.Server
	for _, s := range c.servers {
		if s.presence >= unknown && !s.draining && s.name != u.lost {
			host, _, _ := net.SplitHostPort(s.address)
			one := space.Server{Name: string(s.name), Host: host, Disks: s.disks}
			if s.machine != "" {
				one.Machine = s.dataCenter + "/" + s.rack + "/" + s.machine
			}
			servers = append(servers, one)
		}
	}
	if c.flag.Encodes() {
		for _, scheme := range c.schemesFor(u.to) {
			if scheme.Shards() <= len(servers) {
				u.layouts = append(u.layouts, c.layoutOf(scheme, u.to))
			}
		}
	}
	u.encodes = len(u.layouts) > 0
	u.account = space.NewAccount(servers, c.sizeLimitBytes, u.encodes)
	u.layouts = append(u.layouts, space.Copies(u.to.Copies(), u.account.Machines()))
}

// count adds a volume to the account.
func (u *future) count(f *facts) {
	v, code, live := f.volume, f.volume.Coding().Code, f.liveBytes()
	var pieces []space.Piece
	for i := range f.members {
		m := &f.members[i]
		pieces = append(pieces, space.Piece{Server: string(m.name), Bytes: m.SizeBytes - min(m.SizeBytes, m.ShardedBytes)})
	}
	shardBytes := int64(0)
	for _, s := range f.shards {
		pieces, shardBytes = append(pieces, space.Piece{Server: string(s.on), Bytes: uint64(s.Bytes)}), shardBytes+s.Bytes
	}
	asked := v.Asked()
	if asked == u.from {
		asked = u.to
	}
	isOutside := func(name state.ServerID) bool { return !u.account.Has(string(name)) }
	policy, _ := f.policyOf(v)
	var rewrites bool
	switch {
	case code.ID == 0:
		lacks := len(v.Members) < asked.Copies() || slices.ContainsFunc(v.Members, isOutside)
		rewrites = u.encodes && policy.Encodes() && v.DiskVersion == 3 || !u.encodes && asked == u.to && lacks
	case code.Scheme.Parity < asked.Copies()-1:
		rewrites, u.shards, u.live = true, u.shards+shardBytes, u.live+int64(live)
	case f.first(func(m *member) bool { return m.reported && m.Code == 0 }) != nil:
		rewrites = policy.Mode != state.Copies
	case code.Scheme.Shards() <= u.account.Servers():
		rewrites = slices.ContainsFunc(code.Holders, isOutside) // it gets that shard elsewhere, which takes as much as a new code
	default: // a lost shard has no place, but a drain narrows the scheme
		rewrites = slices.ContainsFunc(code.Holders, func(name state.ServerID) bool { return f.server(name).draining })
	}
	if rewrites && (u.encodes || code.ID == 0) {
		u.account.Rewrite(live, pieces)
	} else {
		u.account.Keep(live, f.sizeBytes()-live, pieces)
	}
}

func (u *future) forecast() space.Forecast { return u.account.Forecast(u.layouts) }

// foresee counts all volumes for some futures.
func (c *Controller) foresee(servers *cluster, futures ...*future) {
	for _, u := range futures {
		u.open(servers)
	}
	for v := range c.term.Machine.View().Volumes() {
		if !node.Served(v) {
			continue
		}
		f := &facts{cluster: servers, id: v.ID, volume: v}
		c.gatherPieces(f)
		for _, u := range futures {
			u.count(f)
		}
	}
}

// Space returns how much more data the store takes, or nil while the leader does not know all copies and shards.
func (c *Controller) Space() *wire.Space {
	if c.blind() {
		return nil
	}
	servers, p := c.look(), c.term.DefaultPlacement()
	now, damaged := &future{from: p, to: p}, &future{from: p, to: p}
	futures := []*future{now}
	if servers.promises && !servers.depleted && len(servers.servers) > 0 {
		damaged.lost = slices.MaxFunc(servers.servers, func(a, b *server) int { return cmp.Compare(a.totalBytes(), b.totalBytes()) }).name
		futures = append(futures, damaged)
	}
	c.foresee(servers, futures...)
	forecast := now.forecast()
	s := &wire.Space{UsableBytes: uint64(max(forecast.InPlace, 0)), BalancedBytes: uint64(max(forecast.Balanced, 0))}
	if servers.promises { // the balancer makes it so
		s.UsableBytes = s.BalancedBytes
	}
	s.LossStopsWrites = damaged.lost != "" && s.UsableBytes > 0 && damaged.forecast().InPlace <= 0
	return s
}

func (s *server) totalBytes() (sum uint64) {
	for i := range s.disks {
		sum += s.disks[i].TotalBytes
	}
	return sum
}

// lacking returns the disk space that is missing for a future, or 0. Shards are whole, so the data needs the space of one more volume.
func (u *future) lacking(c *cluster) uint64 {
	forecast := u.forecast()
	return uint64(forecast.RawBytes(max(min(c.volumeBytes, forecast.Rewritten)-forecast.InPlace, 0)))
}

// CheckRaise returns how many more bytes the shards take if the default placement changes, and their parity has to follow. The error is
// ErrNoSpace if the disks lack that space.
func (c *Controller) CheckRaise(from, to blob.Placement, losses int) (moreBytes uint64, err error) {
	servers, u := c.look(), &future{from: from, to: to}
	servers.flag, servers.wide = c.term.ErasurePolicyFor(losses)
	if c.foresee(servers, u); u.live == 0 {
		return 0, nil
	}
	moreBytes = uint64(max(u.forecast().RawBytes(u.live)-u.shards, 0))
	if lacking := u.lacking(servers); lacking > 0 {
		return moreBytes, fmt.Errorf("%w for more parity shards: the disks lack %s to encode all data again. Add a disk, or delete data. Nothing was changed",
			node.ErrNoSpace, amount.Bytes(lacking))
	}
	return moreBytes, nil
}

// CheckDrain returns ErrNoSpace unless all shards of a server fit elsewhere, if necessary with narrower schemes.
func (c *Controller) CheckDrain(name state.ServerID) error {
	servers := c.look()
	leaving := servers.server(name)
	if leaving.draining {
		return nil
	}
	leaving.draining = true
	for _, s := range servers.servers {
		if s.presence == unknown { // that lasts only for a moment
			s.presence = ready
		}
	}
	narrows := false
	for v := range c.term.Machine.View().ShardsOn(name) {
		f := c.inspect(servers, v.ID)
		code := f.volume.Coding().Code
		number := slices.Index(code.Holders, name)
		if number < 0 || !node.Served(f.volume) {
			continue
		}
		if to := f.target(&code, number); to != nil {
			to.free = to.free.With(space.Claim{Takes: int64(f.shardBytes(&code))})
		} else if narrows = true; f.hasServersFor(code.Scheme) || !f.mayNarrow() {
			return fmt.Errorf("%w for the shards on %s, such as shard %d of volume %d: each of the %d shards of %s needs a volume server of its own, "+
				"with free space. Add a server, or give the volumes a smaller scheme with erasure.set", node.ErrNoSpace, leaving.address, number, v.ID,
				len(code.Holders), code.Scheme)
		}
	}
	if !narrows {
		return nil
	}
	if losses := c.term.Losses(); servers.units() < 2*losses+1 {
		return fmt.Errorf("%w: without %s, the store has %d disks or machines, and needs %d to survive the loss of %d. Add a disk first, or lower "+
			"that number with weed disk survive", node.ErrRefused, leaving.address, servers.units(), 2*losses+1, losses)
	}
	p := c.term.DefaultPlacement()
	u := &future{from: p, to: p}
	if !servers.flag.Encodes() { // volumes with a policy of their own are narrowed all the same
		servers.flag = state.Policy{Mode: state.Auto}
	}
	if c.foresee(servers, u); u.lacking(servers) > 0 {
		return fmt.Errorf("%w for the shards on %s: they need a narrower scheme, and the other disks lack %s for that. Add a disk, or delete data",
			node.ErrNoSpace, leaving.address, amount.Bytes(u.lacking(servers)))
	}
	return nil
}

// mayNarrow reports whether the volume's policy allows a scheme for which there are enough servers.
func (f *facts) mayNarrow() bool {
	if policy, _ := f.policyOf(f.volume); policy.Mode == state.Named {
		return f.hasServersFor(policy.Scheme)
	}
	return slices.ContainsFunc(f.autoSchemesFor(f.volume.Asked()), f.hasServersFor)
}
