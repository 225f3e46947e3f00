package foreign

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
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
	"weed/volume/internal/core"
)

// The masters delete an orphan replica that is superseded, and keep all others.
func TestOnlyAnOrphanWithNothingOfItsOwnIsSuperseded(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	store, err := storage.OpenStore(vfs.NewMem(), []storage.Directory{{Path: "/d", MaxVolumes: 1}}, storage.Config{})
	must(err)
	defer store.Close()
	made, err := store.Create(7, "", blob.Placement{}, blob.TTL{})
	must(err)
	kept, err := json.Marshal(replication.Durable{History: replication.History{{Epoch: 1, Start: replication.LogStart}}})
	must(errors.Join(err, made.Log().Save(kept, false)))
	v := replica.Serve(made)
	defer v.Stop()
	must(v.Put(&storage.Needle{Key: 1, Cookie: 0x11223344, Data: []byte("shared")}))
	log := make([]byte, v.LogLength())
	_, err = v.ReadFile(0, log)
	must(err)

	ours := clusterid.New().String()
	type orphan struct {
		wire.OrphanLog
		records       []byte
		volumeIsShort bool
	}
	for name, c := range map[string]struct {
		change func(*orphan)
		want   wire.OrphanVerdict
	}{
		"a write that failed":              {func(*orphan) {}, wire.OrphanSuperseded},
		"a committed write":                {func(o *orphan) { o.Committed = true }, wire.OrphanAhead},
		"a compacted write":                {func(o *orphan) { o.Origin.Floor = o.Length }, wire.OrphanAhead},
		"a write that the volume has lost": {func(o *orphan) { o.volumeIsShort = true }, wire.OrphanAhead},
		"another cluster":                  {func(o *orphan) { o.Cluster = "other" }, wire.OrphanUnproven},
		"other bytes":                      {func(o *orphan) { o.History, o.records = nil, make([]byte, len(o.records)) }, wire.OrphanUnrelated},
		"another volume under its id":      {func(o *orphan) { copy(o.records, "else") }, wire.OrphanUnrelated},
		"a flipped bit in the cookie":      {func(o *orphan) { o.records[0] ^= 1 }, wire.OrphanSuperseded},
		"a lost sector":                    {func(o *orphan) { clear(o.records) }, wire.OrphanSuperseded},
		"compacted in another store":       {func(o *orphan) { o.Cluster, o.Origin.Revision = clusterid.New().String(), 1 }, wire.OrphanUnrelated},
		"nothing to compare":               {func(o *orphan) { o.History, o.Origin.Revision = nil, 1 }, wire.OrphanUnproven},
	} {
		o := orphan{OrphanLog: Describe(v), records: slices.Clone(log[replication.LogStart:])}
		o.Cluster, o.Length = ours, o.Length+40
		c.change(&o)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue(wire.ServerParam) != r.Host {
				t.Errorf("%s names no addressee", r.URL)
			}
			if r.URL.Path == wire.PathOrphanRecords {
				length, _ := strconv.Atoi(r.FormValue("length"))
				_, _ = w.Write(o.records[:length])
			} else {
				_ = json.NewEncoder(w).Encode(o.OrphanLog)
			}
		}))
		node := &core.Node{Cluster: func() string { return ours }}
		node.Places.Store(&wire.Places{})
		node.Client, err = client.New(client.Config{})
		must(err)
		ps := &Preparations{node: node, ctx: t.Context()}
		got, err := ps.Compare(v, wire.CompareOrphan{ID: 7, Server: server.Listener.Addr().String(), Short: o.volumeIsShort})
		if got.Verdict != c.want || err != nil {
			t.Errorf("%s: %q, %v; want %q", name, got.Verdict, err, c.want)
		}
		must(node.Client.Close())
		server.Close()
	}
}
