//go:build integration

package testcluster_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weed/client"
	"weed/filer/codec"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/task/pause"
	"weed/internal/test/freeport"
	"weed/internal/test/seeded"
	"weed/internal/test/testcluster"
)

// stripedStore is a store that writes stripes. Tools and single requests go to the machine m.
type stripedStore struct {
	diskMachines
	m      *machine
	client *client.Client
	random *rand.Rand
}

// stripeBytes is enough for one stripe of every scheme here.
const stripeBytes = 900_001

func newStripedStore(t *testing.T, machines int, round uint64) *stripedStore {
	s := &stripedStore{diskMachines: newDiskMachines(t, machines), random: rand.New(rand.NewPCG(seeded.Seed(), round))}
	for _, m := range s.all {
		m.volume = fmt.Sprint("127.0.0.1:", freeport.Ports(t, 10))
	}
	s.m = s.all[s.random.IntN(machines)]
	return s
}

// open follows the start of the machines.
func (s *stripedStore) open() {
	s.t.Helper()
	trust, err := client.ReadSecret(s.secret)
	s.must(err)
	s.client, err = client.New(client.Config{Masters: []string{s.m.at.Addr}, Trust: trust})
	s.must(err)
	s.t.Cleanup(func() { _ = s.client.Close() })
	s.await(http.MethodPut, "", "")
	s.awaitHealth()
	s.putStriped("first")
}

// noiseFor returns bytes that depend on a key.
func noiseFor(key string, size int) string {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(key))).Read(content)
	return string(content)
}

// await repeats a request for the bucket, or for a target in it, while the store is unavailable.
func (s *stripedStore) await(method, target, body string, headers ...string) (a testcluster.Answer) {
	s.t.Helper()
	testcluster.WaitFor(s.t, method+" "+target, func() error {
		if a = s3Do(s.m.s3, method, objectBucket+target, body, headers...); a.Status/100 == 2 {
			return nil
		}
		return a.Want(http.StatusOK)
	})
	return a
}

// rows returns the chunks of each key, from a dump. Those of parts are under the id of their upload.
func (s *stripedStore) rows() map[string][]codec.Chunk {
	s.t.Helper()
	file := filepath.Join(s.t.TempDir(), "dump")
	s.awaitShell(s.m, "fs.meta.save -o="+file)
	dump, err := os.ReadFile(file)
	s.must(err)
	all := map[string][]codec.Chunk{}
	for text := range strings.Lines(string(dump)) {
		var row store.Row
		if s.must(json.Unmarshal([]byte(text), &row)); row.Head != nil {
			chunks, err := objects.Chunks(&row)
			s.must(err)
			all[row.Key] = append(all[row.Key], chunks...)
		}
	}
	return all
}

func isStriped(chunks []codec.Chunk) bool {
	return slices.ContainsFunc(chunks, func(c codec.Chunk) bool { return c.IsFragment() })
}

// putStriped writes an object until it is a stripe, and returns its fragments. A store writes copies while it has no open set.
func (s *stripedStore) putStriped(key string) (fragments []codec.Chunk) {
	s.t.Helper()
	testcluster.WaitFor(s.t, key+" is a stripe", func() error {
		s.await(http.MethodPut, "/"+key, noiseFor(key, stripeBytes))
		if fragments = s.rows()[key]; !isStriped(fragments) {
			return fmt.Errorf("it has %+v", fragments)
		}
		return nil
	})
	return fragments
}

// wantStriped reads an object of putStriped.
func (s *stripedStore) wantStriped(key string) {
	s.t.Helper()
	if a := s.await(http.MethodGet, "/"+key, ""); string(a.Body) != noiseFor(key, stripeBytes) {
		s.t.Fatalf("%s has %d other bytes", key, len(a.Body))
	}
}

// awaitFailure repeats a command until it fails with all texts, and returns its output.
func (s *stripedStore) awaitFailure(command string, texts ...string) (out string) {
	s.t.Helper()
	testcluster.WaitFor(s.t, command+" fails", func() error {
		var code int
		if out, code = s.shell(s.m, command); code == 0 || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
			return fmt.Errorf("exit code %d, or not all of %q:\n%s", code, texts, out)
		}
		return nil
	})
	return out
}

func (s *stripedStore) awaitHealth() {
	s.t.Helper()
	s.awaitWhole(s.m.at.Addr)
}

// awaitRepair waits until the store calls itself whole, and then has every fragment read. New objects must be stripes again.
func (s *stripedStore) awaitRepair() {
	s.t.Helper()
	s.awaitHealth()
	s.awaitShell(s.m, "check -deep", "OK: every byte")
	s.putStriped("last")
}

// stripeLoad writes, downloads and deletes objects. Each client has its own keys, and writes each key once.
type stripeLoad struct {
	store  *stripedStore
	stop   func()
	writes atomic.Int64
	keys   [3]map[string]int // by client: the status that a GET must have, or 0 if that is open
}

func (s *stripedStore) startLoad() *stripeLoad {
	ctx, cancel := context.WithCancel(s.t.Context())
	var clients sync.WaitGroup
	l := &stripeLoad{store: s, stop: func() { cancel(); clients.Wait() }}
	s.t.Cleanup(l.stop)
	for i := range l.keys {
		l.keys[i] = map[string]int{}
		random := rand.New(rand.NewPCG(s.random.Uint64(), 0))
		clients.Go(func() { l.run(ctx, l.keys[i], random) })
	}
	l.awaitWrites()
	return l
}

func (l *stripeLoad) run(ctx context.Context, keys map[string]int, random *rand.Rand) {
	var written []string
	for pause.For(ctx, time.Duration(random.IntN(400))*time.Millisecond) { // leave the processors to the repair
		gateway, key := l.store.all[random.IntN(len(l.store.all))].s3, fmt.Sprint("load", random.Uint64())
		keys[key], written = 0, append(written, key)
		if s3Do(gateway, http.MethodPut, objectBucket+"/"+key, noiseFor(key, stripeBytes)).Status == http.StatusOK {
			keys[key] = http.StatusOK
			l.writes.Add(1)
		}
		key = written[random.IntN(len(written))]
		_ = l.read(gateway, key, keys[key])                                  // the gateway may be down
		if keys[key] != http.StatusOK || slices.Index(written, key)%3 == 0 { // a third stays
			continue
		}
		keys[key] = 0
		if s3Do(gateway, http.MethodDelete, objectBucket+"/"+key, "").Status == http.StatusNoContent {
			keys[key] = http.StatusNotFound
		}
	}
}

// read fails the test for a wrong response. It returns an error if the store is unavailable.
func (l *stripeLoad) read(gateway, key string, want int) error {
	switch a := s3Do(gateway, http.MethodGet, objectBucket+"/"+key, ""); {
	case a.Want(http.StatusOK) != nil && a.Status != http.StatusNotFound:
		return a.Err()
	case want != 0 && a.Status != want, a.Status == http.StatusOK && string(a.Body) != noiseFor(key, stripeBytes):
		l.store.t.Errorf("%s: status %d with %d bytes, want %d and the bytes that were written", key, a.Status, len(a.Body), want)
	}
	return nil
}

func (l *stripeLoad) awaitWrites() {
	l.store.t.Helper()
	want := l.writes.Load() + 12
	testcluster.WaitFor(l.store.t, "clients write", func() error {
		if left := want - l.writes.Load(); left > 0 {
			return fmt.Errorf("%d writes are missing", left)
		}
		return nil
	})
}

// judge ends the load, and reads all its keys.
func (l *stripeLoad) judge() {
	s := l.store
	s.t.Helper()
	l.stop()
	rows, stripes := s.rows(), 0
	for _, keys := range l.keys {
		for key, want := range keys {
			testcluster.WaitFor(s.t, key+" is read", func() error { return l.read(s.m.s3, key, want) })
			if isStriped(rows[key]) {
				stripes++
			}
		}
	}
	if s.t.Logf("%d writes were acknowledged, and %d of the remaining objects are stripes", l.writes.Load(), stripes); stripes == 0 {
		s.t.Error("the load has left no stripe")
	}
}
