package foreign

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/internal/disk/vfs"
	"weed/internal/wire"
	"weed/replica"
	"weed/replication"
	"weed/storage"
	"weed/storage/upkeep"
	"weed/volume/internal/core"
)

// copyWith returns a volume that has got some blobs, and was compacted after the first of them were deleted.
func copyWith(t *testing.T, cookie blob.Cookie, blobs, deleted blob.Key) *replica.Volume {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	store, err := storage.OpenStore(vfs.NewMem(), []storage.Directory{{Path: "/d", MaxVolumes: 1}}, storage.Config{})
	must(err)
	t.Cleanup(func() { _ = store.Close() })
	created, err := store.Create(7, "", blob.Placement{}, blob.TTL{})
	must(err)
	v := replica.Serve(created)
	t.Cleanup(v.Stop)
	for key := range blobs {
		must(v.Put(&storage.Needle{Key: key + 1, Cookie: cookie * blob.Cookie(key+1), Data: []byte("data")}))
	}
	for key := range deleted {
		_, err = v.Delete(key+1, cookie*blob.Cookie(key+1))
		must(err)
		_, err = v.Compact(upkeep.CompactOptions{})
		must(err)
	}
	kept, err := json.Marshal(replication.Durable{History: replication.History{{Epoch: 1, Start: replication.LogStart}}})
	must(errors.Join(err, v.Exclusive(func(l *storage.Log) error { return l.Save(kept, false) })))
	return v
}

// Masters on older records give out a volume id again. The earlier volume's copy has the same store id and the same history.
func TestCompactionDoesNotHideAnotherVolume(t *testing.T) {
	const own, other = 0x11223344, 0x7badcafe
	v, store := copyWith(t, own, 5, 2), clusterid.New().String()
	for name, c := range map[string]struct {
		orphan      *replica.Volume
		forgotFirst bool
		want        wire.OrphanVerdict
	}{
		"an older copy":                         {copyWith(t, own, 3, 0), true, wire.OrphanSuperseded},
		"a copy whose blobs were deleted since": {copyWith(t, own, 2, 0), false, wire.OrphanSuperseded},
		"a newer copy":                          {copyWith(t, own, 9, 4), true, wire.OrphanAhead},
		"another volume":                        {copyWith(t, other, 3, 0), false, wire.OrphanUnrelated},
		"another volume, compacted":             {copyWith(t, other, 3, 1), false, wire.OrphanUnrelated},
		"another volume, compacted by 0.7.0":    {copyWith(t, other, 3, 1), true, wire.OrphanUnrelated},
		"another, longer volume":                {copyWith(t, other, 9, 1), false, wire.OrphanUnrelated},
		"another volume without blobs":          {copyWith(t, other, 1, 1), false, wire.OrphanSuperseded},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			log := Describe(c.orphan)
			key, _ := strconv.ParseUint(r.FormValue("key"), 10, 64)
			Identify(c.orphan, blob.Key(key), &log)
			if log.Cluster = store; c.forgotFirst {
				log.FirstCookie = 0
			}
			_ = json.NewEncoder(w).Encode(log)
		}))
		t.Cleanup(server.Close)
		peers, err := client.New(client.Config{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = peers.Close() })
		node := &core.Node{Cluster: func() string { return store }, Client: peers}
		node.Places.Store(&wire.Places{})
		ps := &Preparations{node: node, ctx: t.Context()}
		if got, err := ps.Compare(v, wire.CompareOrphan{ID: 7, Server: server.Listener.Addr().String()}); got.Verdict != c.want || err != nil {
			t.Errorf("%s: %q, %v; want %q", name, got.Verdict, err, c.want)
		}
	}
}
