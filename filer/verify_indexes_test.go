package filer

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"weed/filer/internal/fakecluster"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/meta/kv/raw"
)

func TestVerifyAsksIndexes(t *testing.T) {
	for name, c := range map[string]struct {
		query    string
		requests [2]int // that the first server and the others serve
		indexed  int64
	}{
		"sound volumes":             {"", [2]int{9, 9}, 4},
		"servers that stop halfway": {"", [2]int{1, 1}, 4},
		"one server of 0.6.0":       {"", [2]int{0, 9}, 2},
		"a fix":                     {"&fix=true", [2]int{9, 9}, 0},
		"known damage":              {"&unreadable=1,ee0000000001", [2]int{9, 9}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := start(t)
			if c.indexed > 0 {
				x.parts.Checker.KeysAtOnce = 5 // listings would need many groups
			}
			for i := range 40 {
				x.want(201, "PUT", fmt.Sprintf("/dir/%d?collection=c%d", i, i%4), "text")
			}
			var listings, walks atomic.Int64
			x.cluster.Each(func(v *fakecluster.VolumeServer) {
				if v.Indexes, v.Listed = c.requests[1], func() { listings.Add(1) }; v == x.cluster.Servers[0] {
					v.Indexes = c.requests[0]
				}
			})
			for i := range 4 {
				lost, _ := blob.ParseFileID(x.entry(fmt.Sprint("/dir/", i)).Chunks[0].FID)
				x.cluster.Each(func(v *fakecluster.VolumeServer) { delete(v.Blobs, lost) })
			}
			x.store.mu.Lock()
			x.store.onList = func(dir store.Path, opts store.ListOptions) {
				if dir == "/dir" && opts.After == "" {
					walks.Add(1)
				}
			}
			x.store.mu.Unlock()
			r, _ := x.verify("indexes=true" + c.query)
			if r.Failures > 0 || r.Dangling != 4 || r.Files != 40 || r.Volumes != 4 || r.Blobs != 36 || r.Indexed != c.indexed ||
				c.indexed == 4 && (listings.Load() > 0 || walks.Load() != 1) {
				t.Errorf("%d listings and %d walks: %+v", listings.Load(), walks.Load(), r)
			}
			if r, _ = x.verify("indexes=true"); r.Dangling != 4 || r.Indexed > 0 {
				t.Errorf("with known losses: %+v", r)
			}
		})
	}
}

func TestIndexesCountUnusedBlobs(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/file", "text")
	x.plant("1,ff0000000001", time.Now().Add(-time.Hour))
	x.cluster.Each(func(v *fakecluster.VolumeServer) { v.Indexes = 9 })
	if r, _ := x.verify("indexes=true"); r.Unused != 1 || r.Blobs != 2 || r.Leaks > 0 {
		t.Errorf("%+v", r)
	}
}

func TestCheckAfterAHandoverComparesCookies(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/file", "text")
	fid, _ := blob.ParseFileID(x.entry("/file").Chunks[0].FID)
	x.cluster.Each(func(v *fakecluster.VolumeServer) { v.Indexes = 9; delete(v.Blobs, fid) })
	fid.Cookie++
	x.plant(fid.String(), time.Now())
	if _, err := x.store.SetSetting(t.Context(), raw.SettingUnchecked, 0, []byte(raw.UncheckedCookies)); err != nil {
		t.Fatal(err)
	}
	if r, _ := x.verify("indexes=true"); r.Dangling != 1 {
		t.Errorf("%+v", r)
	}
}
