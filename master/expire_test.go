package master

import (
	"encoding/json"
	"net/http"
	"slices"
	"testing"
	"time"

	"weed/internal/wire"
)

// expirable makes a volume server answer whether a volume is over: as told for it.
func expirable(v *volumeServer, status map[uint32]int) {
	v.http.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != wire.PathVolumeExpire {
			v.ServeHTTP(w, r)
			return
		}
		var order wire.ExpireVolume
		err := json.NewDecoder(r.Body).Decode(&order)
		w.Header().Set("Content-Type", "application/json")
		v.mu.Lock()
		defer v.mu.Unlock()
		info, held := v.volumes[order.ID]
		if err != nil || !held || info.Collection != order.Collection || info.ModifiedAtSecond != order.ModifiedAtSecond {
			w.WriteHeader(404)
		} else if status[order.ID] != 0 {
			w.WriteHeader(status[order.ID])
		}
		_ = json.NewEncoder(w).Encode(info)
	})
}

// TestExpiredVolumesGo lets the time of three volumes pass. One of them was written to after its last report, as its
// server knows.
func TestExpiredVolumesGo(t *testing.T) {
	f := start(t, func(c *Config) { c.Pulse = time.Minute })
	a, b := f.volumeServer("dc1", "r1", 9), f.volumeServer("dc1", "r1", 9)
	refused := map[uint32]int{3: 409}
	expirable(a, refused)
	expirable(b, nil)
	written := f.clock.Now().Unix()
	for _, v := range []*volumeServer{a, b} {
		v.set(volumeInfo(2, "pair", func(i *wire.VolumeInfo) {
			i.TTL, i.ModifiedAtSecond, i.ReplicaPlacement.SameRackCount = "1h", written, 1
		}))
	}
	for id := uint32(3); id <= 5; id++ {
		a.set(volumeInfo(id, "single", func(i *wire.VolumeInfo) { i.TTL, i.ModifiedAtSecond = "1h", written }))
	}
	a.locked(func() {
		info := a.volumes[5]
		info.TTL = ""
		a.volumes[5] = info
	})
	f.complete(2, a, b)
	f.expect("all volumes to take blobs", slices.Equal(f.writables(), []uint32{2, 3, 4, 5}))
	f.pass(time.Unix(written, 0).Add(55*time.Minute).Sub(f.clock.Now()), a, b)
	f.expect("the volumes near their end to take none", slices.Equal(f.writables(), []uint32{5}))
	if a.holds() != 4 || b.holds() != 1 {
		t.Fatalf("%d and %d volumes are left", a.holds(), b.holds())
	}
	f.pass(12*time.Minute, a, b)
	f.expect("two volumes to be deleted on all their servers", a.holds() == 2 && b.holds() == 0)
	var left []uint32
	for id := range a.copies() {
		left = append(left, id)
	}
	if slices.Sort(left); !slices.Equal(left, []uint32{3, 5}) {
		t.Errorf("left %v", left)
	}
	f.expect("the records to go", f.get("/dir/lookup?volumeId=2").status == 404 && f.get("/dir/lookup?volumeId=4").status == 404)
	f.get("/dir/lookup?volumeId=3").want(t, 200, "")
	a.locked(func() { refused[3] = 0 })
	f.pulses(1, a, b)
	f.expect("the last one to be deleted", a.holds() == 1)
}
