package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/ops/backup/repo"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/storage/record"
)

const mib = 1 << 20

// simulatedMasters are the masters of equal disks. Each overview takes every volume one step further, if there is space for that.
type simulatedMasters struct {
	free    []int64
	losses  int
	volumes map[uint32]*simulatedVolume
	source  *Source
	warned  []string

	atOnce   int
	hurried  bool // missing copies are added
	noCopies bool // no server may take a copy
	expired  bool // the vacuum before an encoding leaves no blobs
	sends    int  // that still succeed
	ranOut   bool // a step has found no space

	// beforeSend may break something, or fail the transfer.
	beforeSend func(ctx context.Context, id uint32, disk int) error
	dead       map[int]bool
	mu         sync.Mutex // a transfer is watched through Overview, beside kill
}

type simulatedVolume struct {
	bytes   int64
	wanted  int   // copies
	copies  []int // disks
	adopted bool
	coded   bool
	wish    string
	orphan  []int // the disk that has got the volume again
	unready bool
}

// newSimulatedMasters returns disks of 160 MiB, and a point of a store with -survive=2 that has volumes of 9 MiB.
func newSimulatedMasters(disks, losses, volumes int) *simulatedMasters {
	m := &simulatedMasters{free: slices.Repeat([]int64{160 * mib}, disks), losses: losses, volumes: map[uint32]*simulatedVolume{}, sends: 1000, atOnce: 1}
	point := &repo.Point{Masters: wire.Records{Survive: 2, Replication: "002"}}
	head := make([]byte, record.SuperblockSize)
	head[0], head[record.PlacementOffset] = byte(record.Version3), 2
	for id := range uint32(volumes) {
		point.Volumes = append(point.Volumes, repo.Volume{ID: id + 1, Head: head, Log: repo.Chain{Bytes: 9*mib - record.SuperblockSize}})
	}
	m.source = &Source{Point: point, Warn: func(text string) { m.warned = append(m.warned, text) }}
	return m
}

func (m *simulatedMasters) dataShards() int64 { return int64(len(m.free) - m.losses) }

func (m *simulatedMasters) step(v *simulatedVolume) {
	switch {
	case len(v.copies) == 0:
	case !v.adopted:
		v.adopted = true
	case len(v.copies) < v.wanted && m.hurried && !m.noCopies:
		best := -1
		for disk, free := range m.free {
			if !slices.Contains(v.copies, disk) && (best < 0 || free > m.free[best]) {
				best = disk
			}
		}
		if m.free[best] < v.bytes {
			m.ranOut = true
			return
		}
		m.free[best], v.copies = m.free[best]-v.bytes, append(v.copies, best)
	case len(v.copies) == v.wanted && !v.coded && v.wish == policyAuto && !m.expired:
		for _, disk := range v.copies { // a member builds its shard in the reserve
			m.free[disk] += v.bytes
		}
		for disk := range m.free {
			m.free[disk] -= v.bytes / m.dataShards()
		}
		v.coded, m.ranOut = true, m.ranOut || slices.Min(m.free) < 0
	}
}

func (m *simulatedMasters) Overview(context.Context) (wire.Overview, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(m.volumes)) {
		m.step(m.volumes[id])
	}
	o := wire.Overview{DefaultReplication: fmt.Sprint("00", m.losses), Survive: wire.Survive{Losses: m.losses}}
	if m.losses > 0 {
		o.DataShards, o.ParityShards = int(m.dataShards()), m.losses
	}
	o.Space = &wire.Space{UsableBytes: uint64(m.dataShards()) * 160 * mib}
	for _, v := range m.volumes {
		o.Space.UsableBytes -= min(o.Space.UsableBytes, uint64(v.bytes))
	}
	for disk, free := range m.free {
		o.Servers = append(o.Servers, wire.ServerOverview{Role: wire.RoleVolume, Address: fmt.Sprint("disk:", disk), FreeSlots: 1,
			Disks: []wire.Disk{{Dir: fmt.Sprint(disk), SpareBytes: uint64(max(free, 0)), TotalBytes: 160 * mib}}})
		if m.dead[disk] {
			o.Servers[disk].DownSince = 1
		}
	}
	return o, nil
}

func (m *simulatedMasters) SetSurvive(_ context.Context, losses int, _ bool) (plan wire.SurvivePlan, _ error) {
	if len(m.free) < 2*losses+1 {
		return plan, &client.StatusError{Status: http.StatusConflict, Message: "too few disks"}
	}
	m.losses = losses
	return plan, nil
}

func (m *simulatedMasters) RestoreRecords(_ context.Context, old *wire.Records) error {
	for id, policy := range old.Erasure.Volumes {
		m.volumes[id].wish = policy
	}
	return nil
}

func (m *simulatedMasters) ReplicateAll(context.Context) (left client.Backlog, _ error) {
	if m.hurried = true; m.noCopies {
		left.Stuck = []client.StuckVolume{{VolumeID: 1, Reason: "no other rack"}}
	}
	return left, nil
}

func (m *simulatedMasters) Erasure(_ context.Context, id uint32) (client.ErasureStatus, error) {
	status, v := client.ErasureStatus{Default: policyOff}, m.volumes[id]
	if m.losses > 0 {
		status.Default = policyAuto
	}
	switch {
	case id == 0:
		return status, nil
	case v == nil || !v.adopted:
		return status, client.ErrNotFound
	}
	one := client.ErasureVolume{VolumeID: id, State: client.ErasureCopies, Wish: v.wish, Margin: len(v.copies) - 1}
	if v.coded {
		one.State = client.ErasureCoded
	}
	status.Volumes = append(status.Volumes, one)
	return status, nil
}

func (m *simulatedMasters) SetVolumeErasure(_ context.Context, id uint32, policy string) error {
	if m.expired && policy == policyAuto && m.volumes[id].wish == policyAuto {
		return &client.StatusError{Status: http.StatusConflict, Message: "it has no blobs"}
	}
	m.volumes[id].wish = policy
	return nil
}

var errInterrupted = errors.New("interrupted")

// restore takes the steps of RestoreCluster that concern the volumes.
func (m *simulatedMasters) restore(ctx context.Context) error {
	var present, missing []*repo.Volume
	for i := range m.source.Point.Volumes {
		if v := &m.source.Point.Volumes[i]; m.volumes[v.ID] != nil {
			present = append(present, v)
		} else {
			missing = append(missing, v)
		}
	}
	sh, err := m.source.awaitShape(ctx, m)
	if err == nil && sh.inheritsLosses() {
		err = m.source.inheritLosses(ctx, m)
	}
	if err = cmp.Or(err, m.source.awaitSpace(ctx, m, sh, missing)); err != nil {
		return err
	}
	f := &filler{masters: m, copies: m, shape: sh, warn: m.source.warn, atOnce: m.atOnce}
	f.send = func(ctx context.Context, v *repo.Volume, p blob.Placement, server string) error {
		disk := int(server[len(server)-1] - '0')
		if m.beforeSend != nil {
			if err := m.beforeSend(ctx, v.ID, disk); err != nil {
				return err
			}
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.sends--; m.sends < 0 {
			return errInterrupted
		}
		m.free[disk] -= v.Length()
		if old := m.volumes[v.ID]; old != nil && old.adopted {
			old.orphan = []int{disk}
			return nil
		}
		m.volumes[v.ID] = &simulatedVolume{bytes: v.Length(), wanted: p.Copies(), copies: []int{disk}, wish: policyInherit}
		return nil
	}
	return f.run(ctx, present, missing)
}

func (m *simulatedMasters) wantCoded(t *testing.T, copies int) {
	t.Helper()
	for _, saved := range m.source.Point.Volumes {
		if v := m.volumes[saved.ID]; v == nil || !v.coded || v.wish != policyInherit || len(v.copies) != copies {
			t.Fatalf("volume %d is %+v", saved.ID, v)
		}
	}
	if m.ranOut {
		t.Error("a step has found no space")
	}
}

func TestAFullStoreIsRestoredOntoEqualDisks(t *testing.T) {
	for _, interruptAfter := range []int{1000, 1, 7, 49} {
		synctest.Test(t, func(t *testing.T) {
			m := newSimulatedMasters(5, 0, 50) // 450 of 480 usable MiB
			m.atOnce = sendsAtOnce
			if m.sends = interruptAfter; interruptAfter < 50 {
				if err := m.restore(t.Context()); !errors.Is(err, errInterrupted) {
					t.Fatal(err)
				}
				m.sends = 50 - interruptAfter
			}
			check(t, m.restore(t.Context()))
			if m.wantCoded(t, 3); m.losses != 2 || interruptAfter == 1000 && len(m.warned) > 0 {
				t.Errorf("the cluster survives %d losses, and the warnings are %q", m.losses, m.warned)
			}
		})
	}
}

func TestAPointThatCannotFitIsRefused(t *testing.T) {
	for volumes, want := range map[int]string{
		60: "does not fit into this cluster: 540.0 MiB are needed, and about 480.0 MiB are usable, so 60.0 MiB are missing",
		56: "the disks are full", // the estimate may be wrong by so much
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newSimulatedMasters(5, 2, volumes)
			err := m.restore(t.Context())
			if err == nil || !strings.Contains(err.Error(), want) || m.ranOut {
				t.Errorf("%d volumes: %v", volumes, err)
			}
			if warned := len(m.warned) == 1 && strings.Contains(m.warned[0], "24.0 MiB are missing"); warned != (len(m.volumes) > 0) {
				t.Errorf("%d volumes were sent, with the warnings %q", len(m.volumes), m.warned)
			}
		})
	}
}

func TestASmallerClusterGetsALowerNumber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSimulatedMasters(4, 0, 40)
		check(t, m.restore(t.Context()))
		if m.wantCoded(t, 2); m.losses != 1 || len(m.warned) != 1 || !strings.Contains(m.warned[0], "had -survive=2") {
			t.Errorf("the cluster survives %d losses, and the warnings are %q", m.losses, m.warned)
		}
	})
}

func TestAVolumeKeepsItsOwnPolicy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSimulatedMasters(5, 2, 3)
		m.source.Point.Masters.Erasure = &wire.Policies{Volumes: map[uint32]string{1: policyCopies, 2: policyAuto}}
		check(t, m.restore(t.Context()))
		if plain, coded := m.volumes[1], m.volumes[2]; plain.coded || plain.wish != policyCopies || len(plain.copies) != 3 || !coded.coded || coded.wish != policyAuto {
			t.Errorf("the volumes are %+v and %+v", plain, coded)
		}
	})
}

func TestNoEncodingIsAwaitedOnOneServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSimulatedMasters(1, 0, 1)
		m.source.Point.Masters = wire.Records{Erasure: &wire.Policies{Volumes: map[uint32]string{1: "2+1"}}}
		check(t, m.restore(t.Context()))
		if v := m.volumes[1]; v.wish != "2+1" || len(m.warned) > 0 {
			t.Errorf("the volume is %+v, with the warnings %q", v, m.warned)
		}
	})
}

func TestVolumesWithoutAPlaceForCopiesAreRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSimulatedMasters(5, 2, 12)
		m.noCopies = true
		check(t, m.restore(t.Context()))
		if len(m.volumes) != 12 || len(m.warned) != 12 || m.warned[0] != "volume 1 lacks copies: no other rack" {
			t.Errorf("%d volumes, and the warnings %q", len(m.volumes), m.warned)
		}
	})
}

func TestReplicationOfRestoredVolumes(t *testing.T) {
	for _, c := range []struct {
		name          string
		saved         wire.Records
		disks, losses int
		want          string
	}{
		{"a point of 0.5.0 keeps it", wire.Records{}, 5, 1, "002"},
		{"a collection keeps its own", wire.Records{Replication: "001"}, 5, 1, "002"},
		{"the default follows -survive", wire.Records{Replication: "002"}, 5, 1, "001"},
		{"the default stays without -survive", wire.Records{Replication: "002"}, 5, 0, "002"},
		{"copies that were only for shards go", wire.Records{Raised: map[uint32]string{1: "001"}}, 5, 0, "001"},
		{"too few servers", wire.Records{}, 2, 0, "000"},
	} {
		m := newSimulatedMasters(c.disks, c.losses, 1)
		sh := &shape{point: m.source.Point}
		sh.point.Masters = c.saved
		check(t, sh.read(t.Context(), m))
		if want, _ := blob.ParsePlacement(c.want); sh.placement(&sh.point.Volumes[0]) != want {
			t.Errorf("%s: the replication is %s", c.name, sh.placement(&sh.point.Volumes[0]))
		}
	}
}

func TestRestoreWritesSeveralDisksAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, began := newSimulatedMasters(5, 2, 7), time.Now()
		var disks [5]sync.Mutex
		var failed atomic.Bool
		m.atOnce, m.beforeSend = sendsAtOnce, func(ctx context.Context, id uint32, disk int) error {
			if !disks[disk].TryLock() {
				return errors.New("a disk gets two volumes at once")
			}
			defer disks[disk].Unlock()
			if pause.For(ctx, time.Minute); id == 2 && !failed.Swap(true) {
				return serverError{errInterrupted}
			}
			return nil
		}
		check(t, m.restore(t.Context()))
		if m.wantCoded(t, 3); time.Since(began)/time.Minute != 2 {
			t.Errorf("eight transfers of a minute take %v", time.Since(began))
		}
	})
}

func TestARestoreAwaitsNoEncodingOfExpiredBlobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSimulatedMasters(5, 2, 1)
		v := &m.source.Point.Volumes[0]
		super := record.Superblock{Version: record.Version3, Placement: placementOf(v), TTL: blob.TTL{Count: 1, Unit: blob.TTLMinute}}
		v.Head, m.expired = super.AppendBinary(nil), true
		if check(t, m.restore(t.Context())); len(m.warned) > 0 || m.volumes[1].wish != policyInherit {
			t.Errorf("the volume is %+v, and the warnings are %q", m.volumes[1], m.warned)
		}
	})
}
