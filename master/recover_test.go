package master

import (
	"encoding/json"
	"errors"
	"log/slog"
	"math"
	"testing"

	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
	"weed/master/internal/keylease"
	"weed/master/internal/node"
	"weed/master/internal/recovery"
	"weed/master/state"
)

// A recovered master goes on above what it knew, under a new id, and with all its volumes.
func TestRecover(t *testing.T) {
	f := start(t, nil)
	v := f.joined("dc1", "r1", 28)
	before := f.assign("")
	old := f.m.node.ClusterID()
	lastKey, lastID, volumes := f.m.node.Machine.LastKey(), f.m.node.Machine.LastVolumeID(), f.m.node.Machine.View().VolumeCount()
	if old.IsZero() || old.Generation() != 0 {
		t.Fatalf("the cluster's id is %v", old)
	}
	f.stop()
	no := errors.New("no")
	var found Survivor
	if err := Recover(f.cfg.MetaDir, slog.New(slog.DiscardHandler), func(s Survivor) error { found = s; return no }); !errors.Is(err, no) {
		t.Fatal(err)
	}
	if found.ID != f.cfg.Address || found.LastKey != lastKey || found.LastVolumeID != lastID || found.Volumes != volumes || found.Servers != 1 {
		t.Errorf("found %+v", found)
	}
	if err := Recover(f.cfg.MetaDir, slog.New(slog.DiscardHandler), func(Survivor) error { return nil }); err != nil {
		t.Fatal(err)
	}
	f.run()
	if r := f.m.node.ClusterID().Compare(old); r != clusterid.Supersedes {
		t.Errorf("the new id stands to the old one as %v", r)
	}
	key, id := f.m.node.Machine.LastKey(), f.m.node.Machine.LastVolumeID()
	if key < lastKey+recovery.SkippedKeys/2 || key > lastKey+recovery.SkippedKeys+keylease.KeyBlock || id < lastID+recovery.SkippedVolumes/2 || id > lastID+recovery.SkippedVolumes {
		t.Errorf("it goes on after key %d and volume %d, and left off at %d and %d", key, id, lastKey, lastID)
	}
	v.beat(true)
	f.get("/dir/lookup?volumeId="+before.FID).want(t, 200, v.url)
	fid, err := blob.ParseFileID(f.assign("").FID)
	if err != nil || fid.Key <= lastKey {
		t.Errorf("key %d after %d, %v", fid.Key, lastKey, err)
	}

	// It is caught up when the server has had the time to report.
	if !f.m.node.CatchingUp() {
		t.Error("caught up before anybody could report")
	}
	f.pulses(recovery.CatchUpPulses, v)
	f.expect("the recovery to be over", !f.m.node.CatchingUp())

	// Masters of the first release can't join, later ones can.
	if err := f.m.node.Lineage.Admit(0); !errors.Is(err, node.ErrFirstRelease) {
		t.Error(err)
	}
	if err := f.m.node.Lineage.Admit(1); err != nil {
		t.Error(err)
	}
}

// Servers that were lost with the masters would keep a recovered master waiting for the whole RepairDelay.
func TestRecoveredMasterGivesUpAServer(t *testing.T) {
	f := start(t, nil)
	left, lost := f.joined("dc1", "r1", 7), f.joined("dc1", "r1", 7)
	f.assign("?replication=001")
	f.stop()
	if err := Recover(f.cfg.MetaDir, slog.New(slog.DiscardHandler), func(Survivor) error { return nil }); err != nil {
		t.Fatal(err)
	}
	f.run()
	f.pass(recovery.CatchUpPulses * f.cfg.Pulse)
	left.beat(true)
	f.get("/readyz").want(t, 200, "volume servers have reported: "+lost.url)
	f.do("POST", "/server/giveup?server="+left.url, "", "").want(t, 409, "are not waiting")
	f.do("POST", "/server/giveup?server="+lost.url, "", "").want(t, 200, lost.url)
	f.pulses(1, left)
	f.expect("the recovery to be over", !f.m.node.CatchingUp())
}

func TestRenew(t *testing.T) {
	for name, row := range map[string]struct {
		key blob.Key
		id  blob.VolumeID
	}{
		"empty": {0, 0}, "near the end": {state.MaxKey - 10, math.MaxUint32 - 10}, "at the end": {state.MaxKey, math.MaxUint32},
	} {
		m := state.New()
		m.Apply(state.RaiseKeys(row.key).Bytes())
		m.Apply(state.RaiseVolumeID(row.id).Bytes())
		if err := renew(m); err != nil || m.LastKey() < row.key || m.LastVolumeID() < row.id {
			t.Errorf("%s: %d, %d, %v", name, m.LastKey(), m.LastVolumeID(), err)
		}
	}
	// A volume that was being made may have been written to since.
	m := state.New()
	m.Apply(state.PutServer(state.Server{ID: "a:1"}).Bytes())
	groups := []state.Group{{Primary: "a:1", Members: []state.ServerID{"a:1"}}}
	if _, err := apply(m, state.CreateVolumes(state.Token{1}, state.Layout{DiskVersion: 3}, groups)); err != nil {
		t.Fatal(err)
	}
	if err := renew(m); err != nil {
		t.Fatal(err)
	}
	if v, ok := m.Volume(1); !ok || v.State != state.Writable {
		t.Errorf("%+v", v)
	}
}

// A master decides nothing once it has heard of the cluster that took the place of its own, from whomever.
func TestSupersededMasterDecidesNothing(t *testing.T) {
	for name, tell := range map[string]func(*fixture, clusterid.ID){
		"a volume server": func(f *fixture, id clusterid.ID) {
			body, _ := json.Marshal(wire.Heartbeat{URL: "a:1", Cluster: id.String()})
			f.do("POST", wire.PathHeartbeat, "application/json", string(body)).want(f, 503, "was replaced by a recovered cluster")
		},
		"a former master": func(f *fixture, id clusterid.ID) { f.m.node.Lineage.Meet("127.0.0.1:1", id.String()) },
	} {
		t.Run(name, func(t *testing.T) {
			f := start(t, nil)
			f.joined("dc1", "r1", 7)
			f.assign("")
			for _, other := range []clusterid.ID{{}, clusterid.New(), f.m.node.ClusterID()} {
				f.m.node.Lineage.Meet("127.0.0.1:1", other.String())
			}
			f.assign("")
			tell(f, f.m.node.ClusterID().Next())
			f.get("/dir/assign").want(t, 503, "empty its -mdir")
			f.get("/cluster/status").want(t, 200, "empty its -mdir")
		})
	}
}

// One that has founded a cluster of its own lets itself be told that it is another one's, until something is stored there.
func TestClaimedMaster(t *testing.T) {
	f := start(t, nil)
	f.m.node.Lineage.Claimed("127.0.0.1:1", clusterid.New().String())
	f.get("/dir/assign").want(t, 503, "-peers=127.0.0.1:1")
	f.m.node.Lineage.Objection.Store(nil)
	f.joined("dc1", "r1", 7)
	f.assign("")
	f.m.node.Lineage.Claimed("127.0.0.1:1", clusterid.New().String())
	f.assign("")
}
