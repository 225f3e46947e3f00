package master

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"weed/internal/wire"
)

// reclaimServer is a fake volume server that reports its volumes as never written.
type reclaimServer struct {
	*volumeServer
	// onClose returns the status for the command that closes an unused volume. nil means 200. It is guarded by mu.
	onClose func(id uint32) int
	closed  []uint32
}

func (f *fixture) reclaimServer(slots int) *reclaimServer {
	s := &reclaimServer{volumeServer: f.volumeServer("dc1", "r1", slots)}
	s.http.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != wire.PathVolumeExpire {
			s.ServeHTTP(w, r)
			return
		}
		var order wire.ExpireVolume
		if err := json.NewDecoder(r.Body).Decode(&order); err != nil || order.ModifiedAtSecond != wire.NeverWritten {
			f.Errorf("%+v, %v", order, err)
		}
		var onClose func(uint32) int
		s.locked(func() { onClose, s.closed = s.onClose, append(s.closed, order.ID) })
		if w.Header().Set("Content-Type", "application/json"); onClose != nil {
			w.WriteHeader(onClose(order.ID))
		}
		fmt.Fprint(w, "{}")
	})
	s.beat(true)
	return s
}

// reportEmpty gives new volumes the size of an empty log.
func (s *reclaimServer) reportEmpty() {
	for _, info := range s.copies() {
		info.SizeBytes = max(info.SizeBytes, 8)
		s.set(info)
	}
	s.beat(true)
}

func (s *reclaimServer) commands() (n int) {
	s.locked(func() { n = len(s.closed) })
	return n
}

func volumeOfFID(t testing.TB, fid string) uint32 {
	text, _, _ := strings.Cut(fid, ",")
	id, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		t.Fatal(err)
	}
	return uint32(id)
}

func TestUnusedVolumesGiveUpTheirSlots(t *testing.T) {
	const slots = 60
	f := start(t, func(c *Config) { c.Pulse = time.Minute })
	s := f.reclaimServer(slots)
	var assigned []uint32
	for i := range slots { // no blob is written, so only its file ID protects a volume
		assigned = append(assigned, volumeOfFID(t, f.assign("?"+fmt.Sprintf("ttl=%dh", i+1)).FID))
		s.reportEmpty()
	}
	f.pass(9*time.Minute, s.volumeServer)
	f.get("/dir/assign").want(t, 404, "No free volumes left!")
	for _, id := range assigned {
		if _, held := s.copies()[id]; !held {
			t.Fatalf("volume %d was deleted after it got a file ID", id)
		}
	}

	written := s.copies()[assigned[0]]
	written.SizeBytes, written.FileCount = 48, 1
	s.set(written)
	f.assign("?" + fmt.Sprintf("ttl=%dh", 2))
	f.pass(2*time.Minute, s.volumeServer)
	f.assign("")
	for i, id := range assigned {
		if _, held := s.copies()[id]; held == (i == 2) {
			t.Errorf("volume number %d is held: %t", i, held)
		}
	}
}

func TestAnotherCollectionKeepsItsLastVolume(t *testing.T) {
	f := start(t, nil)
	s := f.reclaimServer(2)
	f.post("/vol/grow?count=2&collection=prepared").want(t, 200, "")
	s.reportEmpty()
	f.warmUp(s.volumeServer)
	f.assign("?ttl=1h")
	s.reportEmpty()
	f.get("/dir/assign?ttl=2h").want(t, 404, "No free volumes left!")
	f.assign("?collection=prepared")
}

func TestReclaimFreesSlotsOnlyWhereThatHelps(t *testing.T) {
	f := start(t, nil)
	a, b := f.reclaimServer(3), f.reclaimServer(3)
	f.post("/vol/grow?count=6&collection=spare").want(t, 200, "")
	a.reportEmpty()
	b.reportEmpty()
	f.warmUp(a.volumeServer, b.volumeServer)
	f.get("/dir/assign?replication=002").want(t, 404, "")
	f.get("/dir/assign?replication=010").want(t, 404, "")
	f.expect("no volume to be deleted in vain", a.commands()+b.commands() == 0)

	f.assign("?dataNode=" + b.url)
	f.expect("one deletion, on the requested server", a.commands() == 0 && b.commands() == 1)
	f.assign("?replication=001")
	f.expect("one more deletion on each server", a.commands() == 1 && b.commands() == 2)
}

func TestVolumeStaysUnlessItsPrimaryHasClosedIt(t *testing.T) {
	f := start(t, nil)
	s := f.reclaimServer(2)
	f.post("/vol/grow?count=2&collection=spare").want(t, 200, "")
	s.reportEmpty()
	f.warmUp(s.volumeServer)

	// The outcome is unknown, so the volume may refuse writes, and gets no file IDs.
	s.locked(func() { s.onClose = func(uint32) int { return 500 } })
	f.get("/dir/assign").want(t, 404, "")
	f.expect("both volumes to stay, and one to be writable", s.holds() == 2 && len(f.writables()) == 1)

	// A write has arrived since the last report, or the server is of an older release.
	s.locked(func() { s.onClose = func(uint32) int { return 409 } })
	f.get("/dir/assign").want(t, 404, "")
	f.expect("both volumes to be writable", s.holds() == 2 && len(f.writables()) == 2)
}

// The masters' records say nothing about file IDs that were assigned before this term.
func TestNewLeaderWaitsBeforeItReclaims(t *testing.T) {
	f := start(t, func(c *Config) { c.Pulse = time.Minute })
	s := f.reclaimServer(1)
	s.set(volumeInfo(5, "", nil))
	s.reportEmpty()
	f.pass(9*time.Minute, s.volumeServer)
	f.get("/dir/assign?ttl=1h").want(t, 404, "")
	f.pass(2*time.Minute, s.volumeServer)
	f.assign("?ttl=1h")
}
