package chunks

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weed/client"
	"weed/filer/internal/buffers"
	"weed/filer/internal/fakecluster"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/internal/task/outage"
	"weed/internal/wire"
)

// A fault is what a simulated column does with requests for fragments.
type fault string

const (
	dead      fault = "dead"
	hung      fault = "hung"
	forgetful fault = "404"
	replaced  fault = "another epoch"
	breaking  fault = "breaks off"
	lying     fault = "wrong bytes"
)

const firstColumn = 101

// setCluster adds one set of 4+2 to a fake cluster.
type setCluster struct {
	plain *fakecluster.Cluster
	set   wire.SetLocation

	stopped sync.Map     // by address: a channel that is closed when the server resumes
	held    atomic.Int32 // requests for fragments that such servers have got

	sent     atomic.Int64 // bytes of fragments
	noBlocks atomic.Bool  // the fragments are as 0.7.0 writes them

	mu        sync.Mutex
	key       blob.Key
	faults    map[int]fault // by position
	fragments map[blob.FileID]fakecluster.Stored
	suspects  []string
	dissolved bool
	postponed int // so many assigns get Later
}

// newStriped returns a store that does not run yet.
func newStriped(t *testing.T, bufferBytes int64) (*Store, *setCluster) {
	c := &setCluster{plain: fakecluster.New(t, 1), set: wire.SetLocation{Set: 1, First: firstColumn, Data: 4, Parity: 2}, key: 1 << 30,
		fragments: map[blob.FileID]fakecluster.Stored{}}
	serve := func(h http.HandlerFunc) string {
		server := httptest.NewServer(h)
		t.Cleanup(server.Close)
		return fakecluster.Host(server)
	}
	for range 6 {
		c.set.Columns = append(c.set.Columns, wire.ColumnLocation{URL: serve(c.column), Epoch: 7})
	}
	masters, err := client.New(client.Config{Masters: []string{serve(c.master)}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = masters.Close() })
	log := slog.New(slog.DiscardHandler)
	s := New(Config{Store: memory.New(store.Options{}), Client: masters, Uploads: masters, Buffers: buffers.New(bufferBytes),
		Windows: buffers.New(buffers.WindowsBytes), Log: log, Troubles: outage.NewSet(log), Now: time.Now, FillTime: time.Minute, ClaimTime: time.Hour})
	s.stallTime, s.late.after = time.Minute, time.Minute // a busy machine causes no failover
	return s, c
}

func run(t *testing.T, s *Store) {
	var running sync.WaitGroup
	running.Go(func() { s.Run(t.Context()) })
	t.Cleanup(running.Wait)
}

func (c *setCluster) fail(faults map[int]fault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faults = faults
}

// dissolve turns the first data columns into ordinary volumes. With the last of them, the set and its parity go.
func (c *setCluster) dissolve(columns int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range columns {
		c.set.Columns[i].Ordinary = true
	}
	c.dissolved = columns == c.set.Data
	maps.DeleteFunc(c.fragments, func(fid blob.FileID, _ fakecluster.Stored) bool {
		return c.dissolved && int(fid.Volume) >= firstColumn+columns
	})
}

func (c *setCluster) wantFragments(n int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.fragments) != n {
		return fmt.Errorf("%d fragments, want %d", len(c.fragments), n)
	}
	return nil
}

func (c *setCluster) master(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch volume, _ := strconv.Atoi(r.URL.Query().Get("volumeId")); {
	case r.URL.Path == wire.PathStripeAssign && c.postponed > 0:
		c.postponed--
		_ = json.NewEncoder(w).Encode(wire.StripeAssignment{Later: true})
	case r.URL.Path == wire.PathStripeAssign:
		c.key += stripeClaim
		_ = json.NewEncoder(w).Encode(wire.StripeAssignment{Set: &c.set, Count: stripeClaim, FID: blob.FileID{Volume: firstColumn, Key: c.key, Cookie: 5}.String()})
	case c.dissolved && volume >= firstColumn+c.set.Data:
		w.WriteHeader(http.StatusNotFound)
	case c.dissolved && volume >= firstColumn:
		_ = json.NewEncoder(w).Encode(map[string]any{"locations": c.set.Columns[volume-firstColumn:][:1]})
	case volume >= firstColumn:
		_ = json.NewEncoder(w).Encode(map[string]any{"set": c.set, "locations": c.set.Columns[volume-firstColumn:][:1]})
	default:
		c.plain.ServeHTTP(w, r)
	}
}

// stop lets the servers of some columns respond to nothing, not even to probes, until resume is called.
func (c *setCluster) stop(t *testing.T, positions ...int) (resume func()) {
	running, resume := context.WithCancel(t.Context())
	for _, i := range positions {
		c.stopped.Store(c.set.Columns[i].URL, running.Done())
	}
	return resume
}

func (c *setCluster) column(w http.ResponseWriter, r *http.Request) {
	if resumed, ok := c.stopped.Load(r.Host); ok {
		if r.URL.Path != "/healthz" {
			c.held.Add(1)
		}
		<-resumed.(<-chan struct{})
	}
	body, cut := io.ReadAll(r.Body)
	at, err := blob.ParsePath(r.URL.Path)
	c.mu.Lock()
	if r.URL.Path == wire.PathColumnSuspect {
		c.suspects = append(c.suspects, r.FormValue("fid"))
	}
	if err != nil || cut != nil {
		c.mu.Unlock()
		return
	}
	position := int(at.Volume - firstColumn)
	f, epoch := c.faults[position], "7"
	if c.set.Columns[position].Ordinary {
		epoch = ""
	}
	if f == "" && r.Header.Get(wire.HeaderColumn) != epoch {
		f = replaced
	}
	old, found := c.fragments[at.FileID]
	if f == "" && r.Method == http.MethodPut {
		c.fragments[at.FileID] = fakecluster.Stored{Data: body, Pairs: r.Header}
	} else if f == "" && r.Method == http.MethodDelete {
		delete(c.fragments, at.FileID)
	}
	c.mu.Unlock()
	if f == lying {
		body, old.Data = make([]byte, len(body)), make([]byte, len(old.Data))
	}
	switch {
	case f == dead:
		panic(http.ErrAbortHandler)
	case f == hung:
		<-r.Context().Done()
	case f == replaced:
		w.Header().Set(wire.HeaderRefusal, string(wire.RefusedOtherColumn))
		w.WriteHeader(http.StatusConflict)
	case r.Method == http.MethodPut:
		fmt.Fprintf(w, `{"size":%d,"eTag":"%08x"}`, len(body), crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
	case f == forgetful || !found:
		w.WriteHeader(http.StatusNotFound)
	case r.Method == http.MethodDelete:
		fmt.Fprint(w, "{}")
	default:
		if w.Header().Set(stripe.Pair, old.Pairs.Get("Seaweed-"+stripe.Pair)); f == breaking {
			w = headersOnly{w}
		}
		if !c.noBlocks.Load() {
			w.Header().Set(stripe.BlocksPair, old.Pairs.Get("Seaweed-"+stripe.BlocksPair))
		}
		http.ServeContent(countedResponse{w, &c.sent}, r, "", time.Time{}, bytes.NewReader(old.Data))
	}
}

type countedResponse struct {
	http.ResponseWriter
	bytes *atomic.Int64
}

func (w countedResponse) Write(b []byte) (int, error) {
	w.bytes.Add(int64(len(b)))
	return w.ResponseWriter.Write(b)
}

type headersOnly struct{ http.ResponseWriter }

func (w headersOnly) Write([]byte) (int, error) {
	_ = http.NewResponseController(w.ResponseWriter).Flush()
	panic(http.ErrAbortHandler)
}
