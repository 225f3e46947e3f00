package leadership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
)

// This file simulates volume servers with one large disk each. They count bytes, and keep the reserve by the rules of package storage.

type simCopy struct {
	wire.VolumeInfo
	config  wire.VolumeConfig
	healsAt time.Time // if it is damaged
}

type simShard struct {
	code   uint64
	number int
}

// A simDisk is a volume server. The mutex of its store guards it.
type simDisk struct {
	needsVacuum uint32 // see wire.Disk
	unfreed     wire.Unfreed

	store         *simStore
	name, machine string
	address       string // the first name at its place
	total         int64
	up            bool
	copies        map[uint32]*simCopy
	shards        map[simShard]wire.Shard
	shardBytes    int64
	compacting    int64 // bytes of unfinished copies
	// unnoticedUntil is when the leader has certainly noticed a silent loss.
	unnoticedUntil time.Time

	idle chan struct{} // has a token between heartbeats
	beat wire.Heartbeat
	told map[uint32]wire.VolumeInfo // nil before a full report
}

func (s *simStore) addDisk(machine string, total int64) *simDisk {
	d := &simDisk{store: s, machine: machine, total: total, idle: make(chan struct{}, 1)}
	async.Kick(d.idle)
	s.mu.Lock()
	// The order of the names breaks ties, so the seed chooses it. The port of a name is not valid, so that nothing can dial it.
	d.name = fmt.Sprintf("%03d-disk%d:99999", s.rng.IntN(1000), len(s.byName))
	d.address, s.byAddress[d.name] = d.name, d
	s.disks, s.byName[d.name] = append(s.disks, d), d
	s.mu.Unlock()
	d.insertEmpty()
	return d
}

// insertNew is insertEmpty for a disk that gets a new name, as with -disks. The old name stays down.
func (d *simDisk) insertNew() {
	s := d.store
	s.mu.Lock()
	s.byName[d.name] = &simDisk{store: s, name: d.name}
	d.name = fmt.Sprintf("%03d-new%d:99999", s.rng.IntN(1000), len(s.byName))
	s.byName[d.name] = d
	s.mu.Unlock()
	d.insertEmpty()
}

// insertEmpty starts the server with an empty disk.
func (d *simDisk) insertEmpty() {
	d.store.mu.Lock()
	defer d.store.mu.Unlock()
	d.up, d.copies, d.shards, d.shardBytes, d.told = true, map[uint32]*simCopy{}, map[simShard]wire.Shard{}, 0, nil
	d.beat = wire.Heartbeat{URL: d.name, Machine: d.machine, Columns: true, Incarnation: d.beat.Incarnation + 1, Shards: d.beat.Shards + 1}
	if d.name != d.address {
		d.beat.Address, d.beat.Identity = d.address, d.name
	}
	if d.store.inRacks {
		d.beat.Rack = d.machine
	}
}

// probe responds to a request of node.Node.Probes, and reports whether the request was one.
func (d *simDisk) probe(path string, out any) bool {
	if path == wire.PathIdentity {
		if who, wanted := out.(*wire.ServerIdentity); wanted {
			*who = wire.ServerIdentity{Name: d.name, Identity: d.beat.Identity, Incarnation: d.beat.Incarnation, SetsPlacement: true}
		}
		return true
	}
	id, _ := strconv.Atoi(strings.TrimPrefix(path, wire.PathVolumeVacuum+"?volumeId="))
	c := d.copies[uint32(id)]
	if c != nil {
		*out.(*wire.VacuumStatus) = wire.VacuumStatus{Origin: c.origin()}
	}
	return c != nil
}

func (c *simCopy) origin() wire.Origin {
	return wire.Origin{Revision: c.CompactRevision, Floor: c.CompactFloor}
}

func (c *simCopy) storedBytes() int64 { return int64(c.SizeBytes - c.ShardedBytes) }

func (d *simDisk) fullBytes() int64 { return min(d.store.limit, d.total/16) }

func (d *simDisk) describe() wire.Disk {
	const lastBytes = 16 << 20
	free, held, largest, half := d.total-d.shardBytes-d.compacting, int64(0), int64(0), int64(0)
	for _, c := range d.copies {
		free, held, largest = free-c.storedBytes(), held+int64(c.SizeBytes), max(largest, int64(c.SizeBytes))
		if c.Code != 0 {
			half = 1
		}
	}
	if free+d.compacting < 0 { // the copy of a compaction would give way
		d.store.t.Errorf("%s holds %d bytes more than its size", d.name, -free)
	}
	covered := min(largest, d.total/10)
	spare := free + d.compacting - max(d.total/100, covered+half*covered/2+lastBytes)
	out := wire.Disk{NeedsVacuum: d.needsVacuum, Dir: "/" + d.name, TotalBytes: uint64(d.total), FreeBytes: uint64(max(free, 0)), SpareBytes: uint64(max(spare, 0)),
		ShortBytes: uint64(max(-spare, 0)), CopyBytes: uint64(max(free-lastBytes, 0)), Volumes: len(d.copies), Unfreed: d.unfreed}
	slot := d.fullBytes() / 128 // as 256 MiB are to 30 GB
	if out.Slots = int(max((max(spare, 0)+held)/slot, 7)); spare >= 0 {
		out.FreeSlots = min(max(out.Slots-out.Volumes, 0), int(max(spare/slot, 1)))
	}
	return out
}

// infoOf returns what the server reports of a copy, on a disk in some state.
func (d *simDisk) infoOf(c *simCopy, disk *wire.Disk) wire.VolumeInfo {
	info := c.VolumeInfo
	if disk.ShortBytes > 0 {
		info.ReadOnlyCauses |= wire.ReadOnlyNoSpace
	}
	if c.storedBytes() >= d.fullBytes() {
		info.ReadOnlyCauses |= wire.ReadOnlyFull
	}
	info.ReadOnly, info.ReadOnlyReason = info.ReadOnlyCauses != 0, info.ReadOnlyCauses.String()
	return info
}

// compose returns the next heartbeat, or nil if the server is down.
func (d *simDisk) compose() *wire.Heartbeat {
	d.store.mu.Lock()
	defer d.store.mu.Unlock()
	if !d.up {
		return nil
	}
	d.beat.Sequence++
	hb, disk, now := d.beat, d.describe(), make(map[uint32]wire.VolumeInfo, len(d.copies))
	hb.Full, hb.Disks, hb.Max, hb.Blocked = d.told == nil, []wire.Disk{disk}, disk.Slots, max(disk.Slots-disk.Volumes, 0)-disk.FreeSlots
	for id, c := range d.copies {
		if now[id] = d.infoOf(c, &disk); now[id] != d.told[id] {
			hb.Volumes = append(hb.Volumes, now[id])
		}
	}
	for id := range d.told {
		if d.copies[id] == nil {
			hb.Gone = append(hb.Gone, id)
		}
	}
	shuffle(d.store, hb.Volumes, func(a, b wire.VolumeInfo) int { return cmp.Compare(a.ID, b.ID) })
	shuffle(d.store, hb.Gone, cmp.Compare)
	d.store.note(d.name, "heartbeat", &hb)
	d.told = now
	return &hb
}

// report sends heartbeats until the server has nothing more to learn.
func (d *simDisk) report() {
	d.store.Clock.Wait(context.Background(), async.Never, d.idle)
	defer async.Kick(d.idle)
	for hb := d.compose(); hb != nil; hb = d.compose() {
		var reply wire.HeartbeatReply
		if d.store.leader.Registry.AnswerHeartbeat(hb, &reply) != nil {
			return
		}
		d.store.mu.Lock()
		if reply.Resend {
			d.told = nil
		}
		if reply.Fellows != nil {
			d.beat.Fellows = reply.Fellows.Hash
		}
		learned := reply.Resend && !reply.Later && !hb.Full
		for _, c := range reply.Configs {
			learned = d.adopt(c) || learned
		}
		d.store.mu.Unlock()
		if !learned {
			return
		}
	}
}

func (d *simDisk) adopt(config wire.VolumeConfig) (learned bool) {
	c := d.copies[config.ID]
	if c == nil || c.isColumn() || config.Epoch <= c.config.Epoch {
		return false
	}
	if c.config, c.CopyEpoch, c.InSync = config, config.Epoch, slices.Contains(config.Members, d.name); c.InSync {
		c.WholeIn = config.Epoch
	}
	return true
}

func refusal(status int, format string, args ...any) error {
	return &client.StatusError{Status: status, Message: fmt.Sprintf(format, args...)}
}

// GetJSON implements node.Commander.
func (s *simStore) GetJSON(ctx context.Context, host, path string, out any) error {
	return s.PostJSON(ctx, host, path, nil, out)
}

// PostJSON implements node.Commander.
func (s *simStore) PostJSON(_ context.Context, host, path string, in, out any) error {
	if in != nil { // other goroutines may overtake a command. Not a question, because its sender may hold a mutex
		s.Clock.Wait(context.Background(), s.Now(), nil)
	}
	changed, err := s.obey(host, path, in, out)
	for _, d := range changed {
		d.report()
	}
	return err
}

// obey carries out a command, and returns the servers that report at once.
func (s *simStore) obey(host, path string, in, out any) (changed []*simDisk, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.note(host, path, in)
	d := s.byAddress[host]
	if d == nil || !d.up {
		return nil, syscall.ECONNREFUSED
	}
	if s.intercept != nil {
		if err := s.intercept(d, in, out); err != nil {
			return nil, err
		}
	}
	switch order := in.(type) {
	case *wire.ColumnCommand:
		if out.(*wire.ColumnStatus).Error != "" {
			return nil, nil
		}
		err = d.columnStep(order, out.(*wire.ColumnStatus))
	case wire.CompareOrphan:
		*out.(*wire.OrphanStatus) = wire.OrphanStatus{Verdict: wire.OrphanSuperseded}
		return nil, nil
	case wire.CreateVolume:
		err = d.create(&order, out.(*wire.VolumeInfo))
	case wire.DeleteVolume:
		if s.isLate(fmt.Sprint(host, order)) {
			return nil, syscall.ETIMEDOUT
		}
		defer s.watchMargin(order.ID, "the deletion of its copy on "+host)()
		delete(d.copies, order.ID)
	case wire.SetPlacement:
		if d.adopt(order.Config); d.copies[order.Config.ID] != nil {
			d.copies[order.Config.ID].ReplicaPlacement = placementOf(order.Replication)
		}
	case wire.ChangeCopies:
		if order.Forget == "" && s.isLate(fmt.Sprint(host, order)) {
			return nil, syscall.ETIMEDOUT
		}
		return d.changeCopies(&order, out)
	case wire.VacuumVolume:
		err = d.compact(&order, out.(*wire.VacuumStatus))
	case *wire.ErasureOrder:
		if order.Step == wire.StepUse || order.Step == wire.StepDelete {
			defer s.watchMargin(order.ID, fmt.Sprintf("%+v on %s", order, host))()
		}
		err = d.code(order)
	default:
		if list, is := out.(*wire.Shards); is {
			*list = wire.Shards{Hash: d.beat.Shards, Feeds: true, Shards: slices.Collect(maps.Values(d.shards))}
			shuffle(s, list.Shards, func(a, b wire.Shard) int { return cmp.Or(cmp.Compare(a.Code, b.Code), cmp.Compare(a.Number, b.Number)) })
			return nil, nil
		}
		if d.probe(path, out) {
			return nil, nil
		}
		if !strings.HasPrefix(path, wire.PathVolumeReport) {
			return nil, refusal(http.StatusNotFound, "%s is not simulated", path)
		}
		return []*simDisk{d}, nil
	}
	if err == nil {
		s.changes++
	}
	return []*simDisk{d}, err
}

func placementOf(replication string) wire.ReplicaPlacement {
	p, _ := blob.ParsePlacement(replication)
	return wire.ReplicaPlacement{SameRackCount: int(p.Servers), DiffRackCount: int(p.Racks), DiffDataCenterCount: int(p.DataCenters)}
}

// takes returns an error unless the disk has space for so many bytes.
func (d *simDisk) takes(bytes uint64, inReserve bool) error {
	if disk := d.describe(); (disk.ShortBytes > 0 || disk.SpareBytes < bytes) && (!inReserve || disk.CopyBytes < bytes) {
		return refusal(http.StatusInsufficientStorage, "no space for %d bytes: %+v", bytes, disk)
	}
	return nil
}

func (d *simDisk) create(order *wire.CreateVolume, info *wire.VolumeInfo) error {
	if d.copies[order.ID] != nil {
		return refusal(http.StatusConflict, "it exists")
	}
	if err := d.takes(order.Bytes, order.Reserve); err != nil {
		return err
	}
	c := &simCopy{VolumeInfo: wire.VolumeInfo{ID: order.ID, Version: 3, Column: order.Column, ReplicaPlacement: placementOf(order.Replication)}}
	if d.copies[order.ID] = c; order.Config != nil {
		d.adopt(*order.Config)
	}
	*info = c.VolumeInfo
	return nil
}

// changeCopies carries out a command to the primary. A new member gets the whole log at once.
func (d *simDisk) changeCopies(order *wire.ChangeCopies, out any) ([]*simDisk, error) {
	c := d.copies[order.ID]
	if c == nil || c.config.Primary != d.name {
		return nil, refusal(http.StatusConflict, "not the primary")
	}
	next := c.config
	next.Members = slices.DeleteFunc(slices.Clone(next.Members), func(name string) bool { return name == order.Drop })
	if to := d.store.byName[order.Add]; to != nil && to.up && to.copies[order.ID] != nil && !slices.Contains(next.Members, to.name) {
		if err := to.takes(uint64(max(c.storedBytes()-to.copies[order.ID].storedBytes(), 0)), true); err != nil {
			return nil, err
		}
		to.copies[order.ID].VolumeInfo, next.Members = c.VolumeInfo, append(next.Members, to.name)
		to.copies[order.ID].ReadOnlyCauses = 0
		d.store.arrived[order.ID]++
	}
	if order.Drop != "" {
		d.store.checkDrop(order.ID, order.Drop)
	}
	if order.Lead != "" {
		next.Primary = order.Lead
	}
	changed := d.store.regroup(c.config, next)
	if status, is := out.(*wire.ReplicationStatus); is {
		*status = wire.ReplicationStatus{VolumeConfig: c.config, InSync: true, Length: int64(c.LogLength)}
	}
	return changed, nil
}

// regroup asks the masters for the next configuration of a volume, and returns the servers that have learned it. It releases the mutex meanwhile.
func (s *simStore) regroup(before, next wire.VolumeConfig) (changed []*simDisk) {
	if next.Primary == before.Primary && slices.Equal(next.Members, before.Members) {
		return nil
	}
	next.Epoch++
	s.mu.Unlock()
	swap := s.leader.Groups.Configure(&next)
	s.Clock.Wait(s.Ctx, async.Never, swap.Done())
	v, err := s.leader.Groups.AwaitSwap(swap)
	s.mu.Lock()
	if err != nil {
		return nil
	}
	s.changes++
	for _, d := range s.disks {
		if d.up && d.adopt(*node.ConfigOf(v)) {
			changed = append(changed, d)
		}
	}
	return changed
}

// work lets the time of a long step pass. Clients and other steps go on meanwhile.
func (s *simStore) work() {
	s.working++
	s.mu.Unlock()
	s.Clock.Wait(s.Ctx, s.Now().Add(s.Cfg.Pulse), nil)
	s.mu.Lock()
	s.working--
}

func (d *simDisk) compact(order *wire.VacuumVolume, status *wire.VacuumStatus) error {
	for d.compacting > 0 && d.store.Ctx.Err() == nil { // a disk compacts one volume at a time
		d.store.work()
	}
	c := d.copies[order.ID]
	if c == nil {
		return refusal(http.StatusNotFound, "no such volume")
	}
	to := wire.Origin{Revision: c.CompactRevision + 1, Floor: int64(c.LogLength)}
	if order.Follow != nil {
		to = *order.Follow
	} else if order.InPlace && c.Code == 0 && int64(c.DeletedByteCount) <= order.KeepBytes && to.Floor > c.CompactFloor {
		to.Revision--
	}
	live := c.SizeBytes - c.DeletedByteCount
	if to.Revision != c.CompactRevision {
		if err := d.takes(live, true); err != nil {
			return err
		}
	}
	if order.Survey {
		*status = wire.VacuumStatus{Origin: c.origin(), Planned: &to}
		return nil
	}
	if to.Revision != c.CompactRevision {
		d.compacting += int64(live)
		d.store.work()
		d.compacting -= int64(live)
		c.SizeBytes, c.DeletedByteCount, c.Code, c.ShardedBytes, c.Holders = c.SizeBytes-c.DeletedByteCount, 0, 0, 0, 0
	}
	c.CompactFloor, c.CompactRevision, status.Origin = to.Floor, to.Revision, to
	return nil
}

func (d *simDisk) code(order *wire.ErasureOrder) error {
	c, key, sizes := d.copies[order.ID], simShard{order.Code, order.Number}, d.store.codeBytes
	switch order.Step {
	case wire.StepPlan, wire.StepUse:
		if c == nil || c.origin() != (wire.Origin{Revision: order.Revision, Floor: order.Floor}) {
			return errors.New("another generation")
		}
		if order.Step == wire.StepPlan {
			sizes[order.Code] = c.SizeBytes - (c.LogLength - uint64(c.CompactFloor))
		} else {
			c.Code, c.ShardedBytes, c.Holders = order.Code, sizes[order.Code], wire.HashHolders(order.Holders)
		}
	case wire.StepBuild:
		bytes := sizes[order.Code] / uint64(order.Data)
		if d.hasIntact(key) {
			return nil
		}
		if err := d.takes(bytes, order.Reserve); err != nil {
			return err
		}
		life := d.beat.Incarnation
		d.shardBytes += int64(bytes)
		if d.store.work(); d.beat.Incarnation != life {
			return syscall.ECONNRESET
		}
		d.shardBytes -= d.shards[key].Bytes
		d.store.arrived[order.ID]++
		d.shards[key] = wire.Shard{ID: order.ID, Code: order.Code, Number: order.Number, Data: order.Data, Parity: order.Parity, Bytes: int64(bytes)}
		d.beat.Shards++
	case wire.StepDelete:
		d.shardBytes -= d.shards[key].Bytes
		delete(d.shards, key)
		d.beat.Shards++
	}
	return nil
}

func (d *simDisk) hasIntact(key simShard) bool {
	shard, has := d.shards[key]
	return has && !shard.Damaged
}
