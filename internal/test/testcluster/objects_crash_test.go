//go:build integration

package testcluster_test

import (
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/internal/test/redistest"
	"weed/internal/test/seeded"
	"weed/internal/test/testcluster"
)

const (
	objectCrashes = 6
	// objectClaims is how long uploads of a gateway that was killed are kept from the others.
	objectClaims = 5 * time.Second
)

// s3Config writes a file of identities and returns its path.
func s3Config(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "identities.json")
	if err := os.WriteFile(path, []byte(s3Identities), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// rounds runs a test once, or again and again for -chaos.minutes.
func rounds(t *testing.T, run func(t *testing.T, seed uint64)) {
	t.Parallel()
	seed := cmp.Or(*chaosSeed, seeded.Seed())
	for began := time.Now(); ; seed++ {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) { run(t, seed) })
		if time.Since(began).Minutes() >= *chaosMinutes || t.Failed() {
			return
		}
	}
}

// TestObjectsServerKilled kills `weed server -s3` again and again while clients write, complete and delete the same few
// objects on conditions, and add and remove versions of one key.
func TestObjectsServerKilled(t *testing.T) {
	rounds(t, func(t *testing.T, seed uint64) {
		c := testcluster.New(t)
		addr, filer := testcluster.FreeAddr(t), testcluster.FreeAddr(t)
		_, port, _ := net.SplitHostPort(addr)
		_, filerPort, _ := net.SplitHostPort(filer)
		m, v := c.StartServer("-s3", "-s3.port="+port, "-s3.config="+s3Config(t), "-filer", "-filer.port="+filerPort, "-filer.maxMB=1", "-volume.max=20")
		w := objectWork{t: t, seed: seed, addrs: []string{addr}}
		w.underFaults(func(int) {
			m.Kill()
			m.Restart()
		})
		w.audit(m, v, &testcluster.Server{Process: m.Process, Addr: filer})
	})
}

// TestObjectsGatewaysKilled kills one of two gateways that share a Redis server, in turns.
func TestObjectsGatewaysKilled(t *testing.T) {
	rounds(t, func(t *testing.T, seed uint64) {
		r := redistest.Start(t)
		c := testcluster.New(t)
		m, v := c.StartMaster(), c.StartVolume("-max=20")
		c.WaitWritable()
		flags := []string{"-redis.server=" + r.Addr(), "-maxMB=1", "-claimTime=" + objectClaims.String()}
		var gateways []*testcluster.Server
		w := objectWork{t: t, seed: seed}
		for range 2 {
			g := c.StartGateway(append(flags, "-config="+s3Config(t))...)
			gateways, w.addrs = append(gateways, g), append(w.addrs, g.Addr)
		}
		w.underFaults(func(round int) {
			g := gateways[round%2]
			g.Kill()
			g.Restart()
		})
		w.audit(m, v, c.StartFiler(append(flags, "-s3.config="+s3Config(t))...))
	})
}

// underFaults lets faults happen while clients work.
func (w *objectWork) underFaults(fault func(round int)) {
	w.t.Helper()
	w.begun = time.Now()
	testcluster.WaitFor(w.t, "a bucket", func() error {
		return s3Do(w.addrs[0], http.MethodPut, objectBucket, "").Want(http.StatusOK)
	})
	w.createVersioned()
	ctx, stop := context.WithCancel(w.t.Context())
	defer stop()
	var group sync.WaitGroup
	for i := range objectClients {
		group.Go(func() { w.run(ctx, i) })
	}
	for round := range objectCrashes {
		goal := w.done.Load() + 100
		testcluster.WaitFor(w.t, "clients go on", func() error { return atLeast(w.done.Load(), goal) })
		fault(round)
	}
	stop()
	group.Wait()
}

// audit reads every object through every gateway and judges all that happened. The listing shows the same. The volumes hold the
// chunks of the objects and nothing else.
func (w *objectWork) audit(m, v, filer *testcluster.Server) {
	w.t.Helper()
	w.judge(w.list())
	testcluster.WaitFor(w.t, "fs.verify is clean", func() error {
		r, code := verify(w.t, m, filer, "-grace=0s")
		if n := fileCount(w.t, v); code != 0 || !r.Clean || r.Leaks > 0 || r.Dangling > 0 || n != int(r.Chunks) {
			return fmt.Errorf("exit code %d, %d blobs, %+v", code, n, r)
		}
		return nil
	})
}

// judge reads every object through every gateway, and checks each history. listed has the ETags of a listing.
func (w *objectWork) judge(listed map[string]string) {
	w.t.Helper()
	for _, h := range w.all {
		for _, addr := range w.addrs {
			e := try{client: objectClients, what: getObject, verdict: objectDone, from: time.Since(w.begun)}
			a := s3Do(addr, http.MethodGet, objectBucket+"/"+h.key, "")
			if a.Status == http.StatusOK {
				e.etag = w.whole(a)
			} else if a.Status != http.StatusNotFound {
				w.t.Errorf("%s: %v", h.key, a.Err())
				continue
			}
			e.to = time.Since(w.begun)
			h.add(e)
			if listed[h.key] != e.etag {
				w.t.Errorf("%s: the listing has ETag %q, the object %q", h.key, listed[h.key], e.etag)
			}
		}
		if err := h.check(); err != nil {
			w.t.Error(err)
		}
	}
	verdicts := make(map[verdict]int)
	for _, h := range w.all {
		for _, e := range h.tries {
			verdicts[e.verdict]++
		}
	}
	w.t.Logf("%d keys, outcomes %v", len(w.all), verdicts)
	w.judgeVersions()
}

// list returns the ETags of all objects by their keys.
func (w *objectWork) list() map[string]string {
	w.t.Helper()
	var page struct {
		IsTruncated bool
		Contents    []struct{ Key, ETag string }
	}
	a := s3Do(w.addrs[0], http.MethodGet, objectBucket+"?list-type=2", "")
	if err := xml.Unmarshal(a.Body, &page); err != nil || page.IsTruncated {
		w.t.Fatalf("a listing: %v, %v", err, a.Err())
	}
	etags := make(map[string]string)
	for _, o := range page.Contents {
		etags[o.Key] = strings.Trim(o.ETag, `"`)
	}
	return etags
}
