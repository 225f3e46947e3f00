package fakecluster

import (
	"bytes"
	"cmp"
	crand "crypto/rand"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
)

// Cluster is a master and some volume servers in one process. Each server has two volumes, and each blob has one copy.
type Cluster struct {
	// Apart names a collection that has the second volume of each server to itself. Set it before the first write.
	Apart   string
	t       *testing.T
	Master  *httptest.Server
	mu      sync.Mutex
	Servers []*VolumeServer
	key     uint64
	assigns int
}

// VolumeServer keeps the blobs of two volumes.
type VolumeServer struct {
	HTTP    *httptest.Server
	Volumes []blob.VolumeID

	Mu      sync.Mutex
	Blobs   map[blob.FileID]Stored
	Refuse  bool // answers 503 to every write
	Deaf    bool // answers 503 to every delete
	Cut     int  // number of GETs to break off in the middle
	Puts    int
	gate    chan struct{} // if set, each PUT waits for it
	Compact int           // number of needle listings to fail as if the volume was compacted
	Listed  func()        // if set, called after each complete needle listing
	Indexes int           // number of requests for its indexes to serve; after them it is like a server of 0.6.0
	deletes map[blob.FileID]int
}

// Stored is a blob as a VolumeServer keeps it.
type Stored struct {
	Data   []byte
	Pairs  http.Header
	At     time.Time
	TTL    string
	Lost   bool   // too few shards can be read
	Damage string // what listings report
}

// New starts a cluster that ends with the test.
func New(t *testing.T, servers int) *Cluster {
	c := &Cluster{t: t}
	for i := range servers {
		v := &VolumeServer{Blobs: map[blob.FileID]Stored{}, deletes: map[blob.FileID]int{},
			Volumes: []blob.VolumeID{blob.VolumeID(2*i + 1), blob.VolumeID(2*i + 2)}}
		v.HTTP = httptest.NewServer(v)
		t.Cleanup(v.HTTP.Close)
		c.Servers = append(c.Servers, v)
	}
	c.Master = httptest.NewServer(c)
	t.Cleanup(c.Master.Close)
	return c
}

// Host returns the address of a server.
func Host(s *httptest.Server) string { return strings.TrimPrefix(s.URL, "http://") }

// ServeHTTP is the master.
func (c *Cluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch r.URL.Path {
	case "/dir/assign":
		if r.FormValue("collection") == "nowhere" {
			answer(w, 404, map[string]any{"error": "No free volumes left!"})
			return
		}
		count, _ := strconv.ParseUint(r.FormValue("count"), 10, 32)
		count = max(count, 1)
		c.assigns++
		v := c.Servers[c.assigns%len(c.Servers)]
		fid := blob.FileID{Volume: v.Volumes[c.assigns/len(c.Servers)%2], Key: blob.Key(c.key + 1), Cookie: 0xabad1dea}
		if c.Apart != "" {
			fid.Volume = v.Volumes[0]
			if r.FormValue("collection") == c.Apart {
				fid.Volume = v.Volumes[1]
			}
		}
		c.key += count
		answer(w, 200, map[string]any{"fid": fid.String(), "url": Host(v.HTTP), "publicUrl": Host(v.HTTP), "count": count})
	case "/dir/lookup":
		for _, v := range c.Servers {
			for _, id := range v.Volumes {
				if id.String() == r.FormValue("volumeId") {
					answer(w, 200, map[string]any{"locations": []any{map[string]any{"url": Host(v.HTTP), "publicUrl": Host(v.HTTP)}}})
					return
				}
			}
		}
		answer(w, 404, map[string]any{"error": "volume not found"})
	case "/vol/status":
		answer(w, 200, map[string]any{"Volumes": map[string]any{"DataCenters": map[string]any{"dc": map[string]any{"r": c.volumes()}}}})
	case wire.PathStoreLocks:
		answer(w, 200, struct{}{})
	case "/cluster/status":
		answer(w, 200, map[string]any{"IsLeader": true, "Leader": "x:1"})
	}
}

// volumes returns the part of /vol/status for each server.
func (c *Cluster) volumes() map[string]any {
	all := map[string]any{}
	for _, v := range c.Servers {
		var list []any
		for i, id := range v.Volumes {
			collection := ""
			if i == 1 {
				collection = c.Apart
			}
			list = append(list, map[string]any{"Id": id, "Collection": collection,
				"FileCount": len(v.needles(id)), "Primary": Host(v.HTTP), "Members": []string{Host(v.HTTP)}, "State": "writable"})
		}
		all[Host(v.HTTP)] = list
	}
	return all
}

// needles returns the blobs of a volume in order of their keys.
func (v *VolumeServer) needles(id blob.VolumeID) (list []wire.LiveNeedle) {
	v.Mu.Lock()
	defer v.Mu.Unlock()
	for fid, b := range v.Blobs {
		if fid.Volume == id {
			list = append(list, wire.LiveNeedle{Key: uint64(fid.Key), Cookie: uint32(fid.Cookie), Offset: int64(fid.Key) * 8, Size: int64(len(b.Data)),
				Pair: b.Pairs.Get("Seaweed-Filer"), AppendedAt: b.At.UnixNano(), Damage: b.Damage})
		}
	}
	slices.SortFunc(list, func(a, b wire.LiveNeedle) int { return cmp.Compare(a.Key, b.Key) })
	return list
}

// lookUp serves wire.PathVolumeIndexes.
func (v *VolumeServer) lookUp(w http.ResponseWriter, r *http.Request) {
	v.Mu.Lock()
	defer v.Mu.Unlock()
	var keys wire.IndexKeys
	if v.Indexes--; v.Indexes < 0 || json.NewDecoder(r.Body).Decode(&keys) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	for fid := range v.Blobs {
		if asked := keys[uint32(fid.Volume)]; asked != nil {
			keys[uint32(fid.Volume)] = slices.DeleteFunc(asked, func(key uint64) bool { return key == uint64(fid.Key) })
		}
	}
	answer(w, http.StatusOK, keys)
}

// list serves a needle listing, three needles on a page.
func (v *VolumeServer) list(w http.ResponseWriter, r *http.Request) {
	id, _ := blob.ParseVolumeID(r.FormValue("volumeId"))
	from, _ := strconv.ParseInt(r.FormValue("offset"), 10, 64)
	page := wire.NeedlePage{Needles: []wire.LiveNeedle{}}
	for _, n := range v.needles(id) {
		if n.Offset < from {
			continue
		}
		if page.Needles = append(page.Needles, n); len(page.Needles) == 3 {
			page.Next = n.Offset + 8
			break
		}
	}
	v.Mu.Lock()
	refuse, listed := v.Compact > 0 && from > 0, v.Listed
	if refuse {
		v.Compact--
	}
	v.Mu.Unlock()
	if refuse {
		answer(w, 409, map[string]any{"error": "another revision"})
		return
	}
	answer(w, 200, page)
	if page.Next == 0 && listed != nil {
		listed()
	}
}

func answer(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v)
}

// ServeHTTP is a volume server.
func (v *VolumeServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == wire.PathVolumeNeedles {
		v.list(w, r)
		return
	}
	if r.URL.Path == wire.PathVolumeIndexes {
		v.lookUp(w, r)
		return
	}
	at, err := blob.ParsePath(r.URL.Path)
	if err != nil {
		answer(w, 400, map[string]any{"error": err.Error()})
		return
	}
	fid := at.FileID
	switch r.Method {
	case http.MethodPut:
		v.put(w, r, fid)
	case http.MethodDelete:
		v.Mu.Lock()
		defer v.Mu.Unlock()
		if v.Deaf {
			answer(w, 503, map[string]any{"error": "not now"})
			return
		}
		v.deletes[fid]++
		b, ok := v.Blobs[fid]
		delete(v.Blobs, fid)
		if !ok {
			answer(w, 404, map[string]any{"size": 0})
			return
		}
		answer(w, 202, map[string]any{"size": len(b.Data)})
	default:
		v.get(w, r, fid)
	}
}

func (v *VolumeServer) put(w http.ResponseWriter, r *http.Request, fid blob.FileID) {
	data, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	v.Mu.Lock()
	gate := v.gate
	v.Mu.Unlock()
	if gate != nil {
		<-gate
	}
	v.Mu.Lock()
	defer v.Mu.Unlock()
	v.Puts++
	if v.Refuse {
		answer(w, 503, map[string]any{"error": "copies are missing"})
		return
	}
	v.Blobs[fid] = Stored{Data: data, Pairs: r.Header, At: time.Now(), TTL: r.FormValue("ttl")}
	answer(w, 201, map[string]any{"size": len(data), "eTag": fmt.Sprintf(`"%08x"`, crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)))})
}

func (v *VolumeServer) get(w http.ResponseWriter, r *http.Request, fid blob.FileID) {
	v.Mu.Lock()
	b, ok := v.Blobs[fid]
	cut := v.Cut > 0 && len(b.Data) > 100
	if cut {
		v.Cut--
	}
	v.Mu.Unlock()
	if !ok {
		answer(w, 404, map[string]any{"error": "not found"})
		return
	}
	if b.Lost {
		w.Header().Set("Retry-After", "5")
		answer(w, 503, map[string]any{"error": "too few shards of this erasure-coded volume can be read"})
		return
	}
	if cut {
		w = &cutter{ResponseWriter: w, left: len(b.Data) / 3}
	}
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(b.Data))
}

// cutter breaks off a response.
type cutter struct {
	http.ResponseWriter
	left int
}

func (c *cutter) Write(b []byte) (int, error) {
	if len(b) >= c.left {
		_, _ = c.ResponseWriter.Write(b[:c.left])
		_ = http.NewResponseController(c.ResponseWriter).Flush()
		panic(http.ErrAbortHandler)
	}
	c.left -= len(b)
	return c.ResponseWriter.Write(b)
}

// Blobs returns all blobs that the volume servers hold.
func (c *Cluster) Blobs() map[blob.FileID][]byte {
	all := map[blob.FileID][]byte{}
	for _, v := range c.Servers {
		v.Mu.Lock()
		for id, b := range v.Blobs {
			all[id] = b.Data
		}
		v.Mu.Unlock()
	}
	return all
}

// Each calls do for every volume server, with the server's lock held.
func (c *Cluster) Each(do func(*VolumeServer)) {
	for _, v := range c.Servers {
		v.Mu.Lock()
		do(v)
		v.Mu.Unlock()
	}
}

// WaitFor polls until condition returns nil.
func WaitFor(t *testing.T, what string, condition func() error) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	deadline := time.Now().Add(30 * time.Second)
	for {
		err := condition()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: %v", what, err)
		}
		<-tick.C
	}
}

// WantBlobs returns a condition for WaitFor: the cluster has n blobs.
func WantBlobs(c *Cluster, n int) func() error {
	return func() error {
		if got := len(c.Blobs()); got != n {
			return fmt.Errorf("%d blobs, want %d", got, n)
		}
		return nil
	}
}

// RandomText returns n random bytes.
func RandomText(n int) string {
	b := make([]byte, n)
	_, _ = crand.Read(b)
	return string(b)
}
