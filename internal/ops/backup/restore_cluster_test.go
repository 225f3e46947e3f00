package backup

import (
	"encoding/gob"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weed/client"
	"weed/internal/meta/kv/raw"
	"weed/internal/ops/backup/repo"
	"weed/internal/wire"
)

// startingCluster is a cluster whose first answer on a route lacks the servers, which have not reported yet.
func startingCluster(t *testing.T) *Cluster {
	t.Helper()
	var askedStores, askedOverview atomic.Bool
	mux := http.NewServeMux()
	mux.HandleFunc(wire.PathStores, func(w http.ResponseWriter, r *http.Request) {
		var answer wire.Stores
		if askedStores.Swap(true) {
			answer.Stores = []wire.StoreStatus{{ID: "new", UsedBy: []string{r.Host}}}
		}
		_ = json.NewEncoder(w).Encode(answer)
	})
	mux.HandleFunc(wire.PathOverview, func(w http.ResponseWriter, _ *http.Request) {
		var answer wire.Overview
		if askedOverview.Swap(true) {
			answer.Servers = []wire.ServerOverview{{Role: wire.RoleVolume, Address: "a:1"}}
		}
		_ = json.NewEncoder(w).Encode(answer)
	})
	mux.HandleFunc("/vol/erasure", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(client.ErasureStatus{}) })
	mux.HandleFunc(wire.PathRawRows, func(w http.ResponseWriter, _ *http.Request) { _ = gob.NewEncoder(w).Encode(raw.Response{}) })
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	c, err := Connect(client.Config{Masters: []string{server.Listener.Addr().String()}})
	check(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestRestoreWaitsForANewCluster(t *testing.T) {
	c := startingCluster(t)
	source := Source{Point: &repo.Point{Stores: []repo.Names{{ID: "saved"}}}}
	if sh, err := source.awaitShape(t.Context(), c.Client); err != nil || len(takers(&sh.Overview)) != 1 {
		t.Errorf("the cluster is %+v: %v", sh, err)
	}
	if store, err := source.emptyStore(t.Context(), c); err != nil || store == nil {
		t.Errorf("store %+v: %v", store, err)
	}
}

func TestRestoreContinuesBesideVolumesThatWereCreatedInAdvance(t *testing.T) {
	const raised = 10 + minSkippedVolumes
	for files, continues := range []bool{true, false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == wire.PathRecords {
				_ = json.NewEncoder(w).Encode(wire.Records{Cluster: "new", LastVolumeID: raised})
				return
			}
			_, _ = fmt.Fprintf(w, `{"Volumes":{"DataCenters":{"d":{"r":{"a:1":[{"Id":%d,"FileCount":%d}]}}}}}`, raised, files)
		}))
		t.Cleanup(server.Close)
		c, err := Connect(client.Config{Masters: []string{server.Listener.Addr().String()}})
		check(t, err)
		t.Cleanup(func() { _ = c.Close() })
		source := Source{Point: &repo.Point{Masters: wire.Records{Cluster: "old", LastVolumeID: 10}}}
		if _, err := source.findWork(t.Context(), c); (err == nil) != continues {
			t.Errorf("with %d blobs: %v", files, err)
		}
	}
}

// clusterWithCopy has a copy of volume 1, whose file has sizeBytes, and to which logBytes were written. It counts the deletions.
func clusterWithCopy(t *testing.T, sizeBytes, logBytes int64) (c *Cluster, deletions *atomic.Int32) {
	deletions = new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case wire.PathRecords:
			_ = json.NewEncoder(w).Encode(wire.Records{Cluster: "new", LastVolumeID: 1 + minSkippedVolumes})
		case wire.PathOrphan:
			if logBytes < 0 { // a server of 0.4.0
				w.WriteHeader(http.StatusNotFound)
			}
			_ = json.NewEncoder(w).Encode(wire.OrphanLog{Length: logBytes})
		case wire.PathVolumeDelete:
			deletions.Add(1)
		default:
			fmt.Fprintf(w, `{"Volumes":{"DataCenters":{"d":{"r":{%q:[{"Id":1,"Size":%d,"Primary":%[1]q,"Members":[%[1]q]}]}}}}}`, r.Host, sizeBytes)
		}
	}))
	t.Cleanup(server.Close)
	c, err := Connect(client.Config{Masters: []string{server.Listener.Addr().String()}})
	check(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c, deletions
}

func TestResumedRestoreRefusesAShorterVolume(t *testing.T) {
	source := Source{Point: &repo.Point{Masters: wire.Records{Cluster: "old", LastVolumeID: 1}, Volumes: []repo.Volume{{ID: 1, Log: repo.Chain{Bytes: 800}}}}}
	for logBytes, continues := range map[int64]bool{792: false, 800: true} {
		c, _ := clusterWithCopy(t, 400, logBytes)
		if work, err := source.findWork(t.Context(), c); (err == nil) != continues || (len(work.present) == 1) != continues {
			t.Errorf("a log of %d bytes: %d volumes are present, %v", logBytes, len(work.present), err)
		}
	}
}

func TestRestoreDiscardsNoCopyWithNewerWrites(t *testing.T) {
	for _, c := range []struct {
		sizeBytes, logBytes int64
		deletions           int32
	}{{800, 800, 1}, {808, 808, 0}, {400, 808, 0}} {
		cluster, deletions := clusterWithCopy(t, c.sizeBytes, c.logBytes)
		_, err := restoredCopies{cluster}.discard(t.Context(), &repo.Volume{ID: 1, Log: repo.Chain{Bytes: 800}})
		if deletions.Load() != c.deletions || (err == nil) != (c.deletions == 1) {
			t.Errorf("%+v: %d deletions, %v", c, deletions.Load(), err)
		}
	}
}

func TestCopyOnAnOlderServerIsNotLost(t *testing.T) {
	c, _ := clusterWithCopy(t, 800, -1)
	if found, err := (restoredCopies{c}).probe(t.Context(), &repo.Volume{ID: 1, Log: repo.Chain{Bytes: 800}}, ""); found == lost || err != nil {
		t.Errorf("the condition is %d, %v", found, err)
	}
}

// A restore may delete the copies of a volume that it takes for its own.
func TestRestoreTakesNoOtherVolumeForItsOwn(t *testing.T) {
	c, _ := clusterWithCopy(t, 800, 800)
	for name, change := range map[string]func(*repo.Point){
		"the cluster that was saved": func(p *repo.Point) { p.Masters.Cluster = "new" },
		"no restore has begun":       func(p *repo.Point) { p.Masters.LastVolumeID = 2 },
		"another collection":         func(p *repo.Point) { p.Volumes[0].Collection = "photos" },
	} {
		source := Source{Point: &repo.Point{Masters: wire.Records{Cluster: "old", LastVolumeID: 1}, Volumes: []repo.Volume{{ID: 1, Log: repo.Chain{Bytes: 800}}}}}
		change(source.Point)
		if work, err := source.findWork(t.Context(), c); err == nil || !strings.Contains(err.Error(), notEmptyAdvice) {
			t.Errorf("%s: %d volumes are present, %v", name, len(work.present), err)
		}
	}
}

func TestRestoreDiscardsNoCopyThatIsCodedOrBrieflyMissing(t *testing.T) {
	c, deletions := clusterWithCopy(t, 800, 800)
	f, saved := &filler{copies: restoredCopies{c}}, &repo.Volume{ID: 1, Log: repo.Chain{Bytes: 800}}
	coded := &flight{Volume: saved, lostAt: time.Now().Add(-lostAfter), status: client.ErasureVolume{Shards: []client.ErasureShard{{}}}}
	for _, one := range []*flight{{Volume: saved}, coded} {
		if check(t, f.noteLost(t.Context(), one)); deletions.Load() > 0 {
			t.Fatalf("the copy of %+v is deleted", one)
		}
	}
}
