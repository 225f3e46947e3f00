package cleanup

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/internal/term/termtest"
	"weed/master/state"
	"weed/topology"
)

// fixture is a leader that has warmed up, and volume 1 on a server that obeys every command.
type fixture struct {
	*termtest.Fixture
	cl      *Controller
	t       *testing.T
	server  string
	beats   uint64
	deleted atomic.Bool
}

func start(t *testing.T, in state.VolumeState, ttl blob.TTL, others ...string) *fixture {
	x := &fixture{Fixture: termtest.New(t), t: t}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == wire.PathVolumeDelete {
			x.deleted.Store(true)
		}
		fmt.Fprint(w, "{}")
	}))
	t.Cleanup(server.Close)
	x.cl, x.server, x.WarmUpEnd = New(x.Term), server.Listener.Addr().String(), time.Time{}
	member := x.Join(x.server)
	groups := []state.Group{{Primary: member, Members: []state.ServerID{member}}}
	layout := state.Layout{TTL: ttl, DiskVersion: 3}
	for _, other := range others {
		groups[0].Members = append(groups[0].Members, x.Join(other))
	}
	layout.Placement = blob.PlacementFromByte(byte(len(others)))
	_, err := node.Propose(x.Ctx, x.Store, state.CreateVolumes(state.Token{1}, layout, groups))
	x.must(err)
	if x.Records.Sync(1); in != state.Creating {
		x.must(x.Records.SetState(x.volume(), in))
	}
	return x
}

func (x *fixture) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

func (x *fixture) volume() *state.Volume {
	v, _ := x.Machine.Volume(1)
	return v
}

func (x *fixture) report(beat wire.Heartbeat) {
	x.beats++
	beat.URL, beat.Max, beat.Full, beat.Sequence = cmp.Or(beat.URL, x.server), 10, true, x.beats
	_, err := x.Tree.Heartbeat(x.Now(), &beat)
	x.must(err)
}

// wantKept runs work, after which the volume has to be as it was.
func (x *fixture) wantKept(when string, work func()) {
	x.t.Helper()
	before := x.volume().State
	if x.Do(work); x.deleted.Load() || x.volume() == nil || x.volume().State != before {
		x.t.Fatalf("%s: the copy is deleted: %t; the record is %+v", when, x.deleted.Load(), x.volume())
	}
}

func TestOnlyARetiredVolumeIsDeleted(t *testing.T) {
	x := start(t, state.Writable, blob.TTL{})
	remove := func() { _ = x.cl.DeleteVolume(1) }
	x.wantKept("in service", remove)
	x.must(x.Records.SetState(x.volume(), state.Deleting))
	x.cl.Claims.Open()(state.VolumeIDRange{First: 1, Last: 1})
	x.wantKept("while copies are created", remove)
	x.cl.Claims.Drop(1)
	if x.Do(remove); !x.deleted.Load() {
		t.Error("the copy is left")
	}
}

func TestCreationIsGivenUpOnlyWhenItHasFailed(t *testing.T) {
	x := start(t, state.Creating, blob.TTL{})
	x.cl.Claims.Open()(state.VolumeIDRange{First: 1, Last: 1})
	x.wantKept("while this leader creates it", x.cl.SettleOrphans)
	x.cl.Claims.Drop(1)

	x.WarmUpEnd = x.Clock.Now().Add(time.Hour)
	x.wantKept("during the warm-up", x.cl.SettleOrphans)
	x.WarmUpEnd = time.Time{}

	x.report(wire.Heartbeat{Leaving: true})
	x.Tree.Assume(x.Now(), topology.LocationOf(&wire.Heartbeat{URL: x.server}), 10)
	x.wantKept("before its server has reported", x.cl.SettleOrphans)
	x.report(wire.Heartbeat{})

	// The list of pending volumes lags behind the records.
	finish := state.StateChange{ID: 1, Epoch: x.volume().Epoch, From: state.Creating, To: state.Writable}
	_, err := state.Only(node.Propose(x.Ctx, x.Store, state.SetStates([]state.StateChange{finish})))
	x.must(err)
	x.wantKept("just after its creation", x.cl.SettleOrphans)
}

func TestCreationIsGivenUpIfTheCopiesHaveNotJoined(t *testing.T) {
	const other = "127.0.0.1:1"
	for _, c := range []struct {
		inSync bool
		bytes  uint64
		want   state.VolumeState
	}{{false, 8, state.Deleting}, {true, 8, state.Writable}, {false, 100, state.Writable}} {
		x := start(t, state.Creating, blob.TTL{}, other)
		for _, url := range []string{x.server, other} {
			x.report(wire.Heartbeat{URL: url, Volumes: []wire.VolumeInfo{{ID: 1, Version: 3, SizeBytes: c.bytes,
				ReplicaPlacement: wire.ReplicaPlacement{SameRackCount: 1}, CopyEpoch: x.volume().Epoch, InSync: c.inSync}}})
		}
		if x.Do(x.cl.SettleOrphans); x.volume().State != c.want {
			t.Errorf("%+v: the volume is %v", c, x.volume().State)
		}
	}
}

// The other member was stopped before it had created its copy. Nothing returns, so the volume would be degraded for the whole repair delay.
func TestCreationIsGivenUpIfItsGroupHasShrunk(t *testing.T) {
	x := start(t, state.Creating, blob.TTL{}, "127.0.0.1:1")
	_, err := state.Only(node.Propose(x.Ctx, x.Store, state.Reconfigure([]state.GroupChange{term.SoleMember(x.volume(), x.server)})))
	x.must(err)
	x.Records.Sync(1)
	x.report(wire.Heartbeat{Volumes: []wire.VolumeInfo{{ID: 1, Version: 3, SizeBytes: 8,
		ReplicaPlacement: wire.ReplicaPlacement{SameRackCount: 1}, CopyEpoch: x.volume().Epoch, InSync: true}}})
	if x.Do(x.cl.SettleOrphans); x.volume().State != state.Deleting {
		t.Errorf("the volume is %v", x.volume().State)
	}
}

// The masters have returned to a copy of their directory from the middle of a creation.
func TestCreationIsNotGivenUpIfTheVolumeMayBeInUse(t *testing.T) {
	x := start(t, state.Creating, blob.TTL{})
	x.report(wire.Heartbeat{Leaving: true})
	x.wantKept("while its server is down", x.cl.SettleOrphans)

	for _, holder := range []string{"member:1", "other:1"} {
		x = start(t, state.Creating, blob.TTL{}, "member:1")
		x.report(wire.Heartbeat{URL: holder, Volumes: []wire.VolumeInfo{{ID: 1, Version: 3, SizeBytes: 100,
			ReplicaPlacement: wire.ReplicaPlacement{SameRackCount: 1}}}})
		if x.Do(x.cl.SettleOrphans); x.volume().State != state.Writable {
			t.Errorf("with blobs on %s, the volume is %v", holder, x.volume().State)
		}
	}
}

func TestVolumeExpiresOnlyIfItsRecordAgrees(t *testing.T) {
	minute := blob.TTL{Count: 1, Unit: blob.TTLMinute}
	for when, x := range map[string]*fixture{"without a time to live": start(t, state.Writable, blob.TTL{}), "unfinished": start(t, state.Creating, minute)} {
		x.wantKept(when, func() { _ = x.cl.expireVolume(topology.Aged{ID: 1, Primary: x.server}) })
	}
	x, other := start(t, state.Writable, minute), start(t, state.Writable, minute)
	x.wantKept("by the word of a former primary", func() { _ = x.cl.expireVolume(topology.Aged{ID: 1, Primary: other.server}) })

	epoch := x.volume().Epoch
	x.report(wire.Heartbeat{Volumes: []wire.VolumeInfo{{ID: 1, Version: 3, TTL: "1m", ModifiedAtSecond: 1, CopyEpoch: epoch, WholeIn: epoch, InSync: true}}})
	x.WarmUpEnd = x.Clock.Now().Add(time.Hour)
	x.wantKept("during the warm-up", x.cl.expireVolumes)
	x.WarmUpEnd = time.Time{}
	_, err := node.Propose(x.Ctx, x.Store, state.SetClusterID(state.ClusterID(clusterid.New()))) // the mark belongs to a cluster
	x.must(err)
	x.must(x.Restore.Note(wire.RestoreMark{Unfinished: true}))
	x.wantKept("during a restore", x.cl.expireVolumes)
	x.must(x.Restore.Note(wire.RestoreMark{}))
	if x.Do(x.cl.expireVolumes); !x.deleted.Load() {
		t.Error("the volume does not expire")
	}
}

func TestVolumeThatMayHaveACopyIsNotForgotten(t *testing.T) {
	held := []wire.VolumeInfo{{ID: 1, Version: 3, FileCount: 1}}
	for when, beat := range map[string]wire.Heartbeat{
		"its server is down":    {Leaving: true},
		"its server has it":     {Volumes: held},
		"a disk is broken":      {Disks: []wire.Disk{{Dir: "/d", State: "failed"}}},
		"another server has it": {URL: "other:1", Volumes: held},
	} {
		x := start(t, state.Writable, blob.TTL{})
		x.report(beat)
		x.wantKept(when, func() { _ = x.cl.Forget(x.volume()) })
	}
}
