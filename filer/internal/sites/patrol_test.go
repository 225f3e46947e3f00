package sites

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"weed/filer/objects"
	"weed/internal/wire"
)

func (n *node) patrolOnce() { must(0, (&patrol{Service: n.Service}).round(ctx)) }

func TestMirrorWithoutItsVolumesIsTroubleAndIsRepaired(t *testing.T) {
	for _, c := range []struct{ deep, patrols bool }{{false, true}, {false, false}, {true, false}} {
		synctest.Test(t, func(t *testing.T) {
			a, b := mirrored(t, withLocks)
			must(a.put("ledger", "figures", retained(tenYears)))
			must(0, a.putParts("film", "in two parts", objects.Object{}))
			a.work()
			b.disk.LoseVolumes()
			b.start(b.Store)
			if c.patrols {
				b.patrolOnce()
				wantError(t, a.senders[len(a.senders)-1].review(), "down or gone")
				_, err := b.Do(ctx, &wire.SiteOrder{Do: wire.SitePromote, Bucket: photos})
				wantError(t, err, "nothing was promoted")
			}
			if proof := a.photos().verify(ctx, a, c.deep, true); proof.Differing != 3 || !strings.Contains(b.link().Problem, "site.verify -fix") {
				t.Fatalf("%+v: the proof is %+v, and the link %+v", c, proof, b.link())
			}
			a.work()
			wantEqual(t, a, b)
			b.patrolOnce()
			if proof, link := a.photos().verify(ctx, a, true, false), b.link(); !proof.IsEqual() || link.IsTroubled() || link.AsideBytes > 0 {
				t.Errorf("%+v: after the repair the proof is %+v, and the link %+v", c, proof, link)
			}
		})
	}
}

func withFreeBytes(free uint64) wire.Overview {
	return wire.Overview{Servers: []wire.ServerOverview{{Role: wire.RoleVolume, Disks: []wire.Disk{{SpareBytes: free}}}}}
}

func TestLinkWaitsAtTheLimitOfWhatIsSetAside(t *testing.T) {
	for _, old := range []bool{false, true} {
		a, b, sendUsers := allMirrored(t)
		if old {
			a.likeRelease040()
		}
		a.work()
		b.cluster = withFreeBytes(400)
		b.patrolOnce()
		for i := range 6 { // all within one round of the patrol
			must(a.put("k", fmt.Sprintf("%100d", i), objects.Object{}))
			a.work()
		}
		b.cluster = withFreeBytes(100)
		b.patrolOnce()
		status := b.order(wire.SiteOrder{Do: wire.SiteStatus})
		if link := status.Buckets[0]; status.AsideBytes != 300 || link.AsideBytes != 300 || !strings.Contains(link.Problem, "its limit") || a.link().LagKeys != 1 {
			t.Fatalf("the mirror has %+v, and the home %+v", status, a.link())
		}
		if _, first := b.all.Versions().Stored(ctx, photos, &b.aside()[0].Object); first != nil || len(b.aside()) != 3 {
			t.Errorf("%d are set aside, and the first has %v", len(b.aside()), first)
		}
		if !old {
			wantError(t, a.senders[len(a.senders)-1].review(), "its limit")
		}

		a.Users.(*oneUser).name = "without the revoked user"
		must(a.all.ChangeBucket(ctx, photos, func(in *objects.Bucket) error { in.Settings = map[string]string{"policy": "denies"}; return nil }))
		sendUsers(a)
		if a.work(); b.Users.(*oneUser).name != "without the revoked user" || must(b.photos().read(ctx)).Settings["policy"] != "denies" {
			t.Error("a revocation waits, too")
		}

		b.cluster = withFreeBytes(1000)
		b.order(wire.SiteOrder{Do: wire.SiteDiscard, Bucket: photos})
		a.work()
		if wantEqual(t, a, b); b.link().Problem != "" {
			t.Errorf("got %+v", b.link())
		}
	}
}

func TestFreeBytes(t *testing.T) {
	server := func(address string, mounts ...string) wire.ServerOverview {
		s := wire.ServerOverview{Role: wire.RoleVolume, Address: address, FreeSlots: 1, Usage: wire.Usage{Volumes: 2, Bytes: 50}}
		for _, mount := range mounts {
			s.Disks = append(s.Disks, wire.Disk{Mount: mount, SpareBytes: 1000})
		}
		return s
	}
	servers := []wire.ServerOverview{server("a:1", "/one", "/two"), server("a:2", "/one"), server("b:1", "/one"), {Role: wire.RoleVolume, DownSince: 1}}
	for want, cluster := range map[int64]wire.Overview{
		3000: {Servers: servers},
		1500: {Servers: servers, DefaultReplication: "001"},
		500:  {Servers: servers, VolumeSizeLimitBytes: 100},
		0:    {Servers: servers[3:]},
	} {
		if free, known := freeBytes(&cluster); free != want || known != (want > 0) {
			t.Errorf("got %d and %v, want %d", free, known, want)
		}
	}
}
