package master

import (
	"slices"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/test/thin"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
)

// codedStore returns a store with -survive=1 on four machines of twelve disks. Each volume has three members, and the scheme 6+2.
func codedStore(t testing.TB, count int) (f *fixture, disks []*volumeServer) {
	f = start(t, func(c *Config) { c.RepairDelay, c.DefaultReplication = time.Hour, blob.Placement{Servers: 1} })
	for _, name := range []string{"a", "b", "c", "d"} {
		disks = append(disks, f.machine(name, 12, 0)...)
	}
	volumes, codes := make([]state.Volume, count), make([]state.Code, count)
	for i := range volumes {
		id, code := uint32(i+1), &codes[i]
		*code = state.Code{ID: uint64(2*i + 1), Scheme: state.Scheme{Data: 6, Parity: 2}, Floor: 1 << 30, Revision: 1}
		var holders []*volumeServer
		var names []string
		for n := range 8 {
			d := disks[(i+n)%4*12+(i/4+n)%12]
			holders, names, code.Holders = append(holders, d), append(names, d.url), append(code.Holders, state.ServerID(d.url))
			d.locked(func() {
				d.shards = append(d.shards, wire.Shard{ID: id, Code: code.ID, Number: n, Data: 6, Parity: 2, Bytes: 1 << 30 / 6})
			})
		}
		volumes[i] = state.Volume{ID: blob.VolumeID(id), State: state.ReadOnly, Epoch: 1, Layout: state.Layout{Placement: blob.Placement{Servers: 2}, DiskVersion: 3},
			Group: state.Group{Primary: code.Holders[0], Members: slices.Clone(code.Holders[:3])}}
		for _, d := range holders[:3] {
			d.set(wire.VolumeInfo{ID: id, Version: 3, ReplicaPlacement: wire.ReplicaPlacement{SameRackCount: 2}, SizeBytes: 1 << 30, FileCount: 9, CopyEpoch: 1,
				WholeIn: 1, InSync: true, CompactFloor: code.Floor, CompactRevision: 1, Code: code.ID, ShardedBytes: 1 << 30, Holders: wire.HashHolders(names)})
		}
	}
	lead := f.m.leadership.Latest().Term
	outcomes, err := term.ProposeBatch(lead, volumes, state.AdoptVolumes)
	f.expect("the volumes on record", err == nil)
	async.Each(async.RealTime{}, count, func(i int) {
		change := outcomes[i].Volume.ChangeErasure(state.Erasure{Sealed: true, Raised: true, Before: blob.Placement{Servers: 1}, Code: codes[i]})
		if _, err := state.Only(node.Propose(lead.Ctx, lead.Store, state.SetErasure(change))); err != nil {
			t.Error(err)
		}
	})
	_, err = node.Propose(lead.Ctx, lead.Store, state.SetSurvive(state.Survive{Losses: 1}))
	f.expect("-survive on record", err == nil)
	f.clock.Settle()
	for _, d := range disks {
		d.locked(func() {
			d.hb.Shards, d.hb.Max, d.hb.Disks = 1, 10_000, []wire.Disk{{Dir: d.url, TotalBytes: 20e12, SpareBytes: 10e12, CopyBytes: 11e12}}
		})
		d.beat(true)
	}
	f.pulses(2, disks...)
	return f, disks
}

func (f *fixture) loseMachine(disks []*volumeServer) {
	f.clock.Hold(func() {
		for _, d := range disks[:12] {
			d.leave()
		}
	})
	f.pulses(3, disks[12:]...)
}

// Status costs no decision, and hardly any memory for each volume. BenchmarkOverview measures the time.
func TestOverviewOfManyVolumes(t *testing.T) {
	thin.Omit(t)
	const volumes = 1200
	f, disks := codedStore(t, volumes)
	f.get(wire.PathOverview).want(t, 200, `"machines":[0,1200],"disks":[0,0,1200]`)
	f.loseMachine(disks)
	f.get(wire.PathOverview).want(t, 200, `"machines":[1200],"disks":[1200]`)
	f.get("/metrics").want(t, 200, "weed_master_missing_shards 2400\n")
	ctx := request("GET", wire.PathOverview)
	if n := testing.AllocsPerRun(5, func() { reset(ctx, wire.PathOverview); f.m.api.Route(ctx) }); n > 2*volumes || ctx.Response.StatusCode() != 200 {
		t.Errorf("%v allocations, status %d", n, ctx.Response.StatusCode())
	}
}

func BenchmarkOverview(b *testing.B) {
	f, disks := codedStore(b, 50_000)
	for _, store := range []string{"whole", "machine lost"} {
		if store != "whole" {
			f.loseMachine(disks)
		}
		for _, path := range []string{wire.PathOverview, "/metrics"} {
			b.Run(store+path, func(b *testing.B) {
				for b.Loop() {
					f.get(path).want(b, 200, "")
				}
			})
		}
	}
}
