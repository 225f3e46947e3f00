package master

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/wire"
)

// listed returns a volume as operators see it.
func (f *fixture) listed(id uint32) client.Volume {
	f.Helper()
	c, err := client.New(client.Config{Masters: []string{f.cfg.Address}})
	if err != nil {
		f.Fatal(err)
	}
	defer c.Close()
	volumes, err := c.VolumeList(f.Context())
	if err != nil {
		f.Fatal(err)
	}
	for _, v := range volumes {
		if v.ID == id {
			return v
		}
	}
	f.Fatalf("volume %d is not listed among %+v", id, volumes)
	return client.Volume{}
}

// wantReason checks that a volume is said not to be served as it should, with the words given; none are for one that is.
func (f *fixture) wantReason(id uint32, words ...string) {
	f.Helper()
	v := f.listed(id)
	if (v.Reason == "") != (len(words) == 0) || v.Writable != (v.Reason == "") {
		f.Fatalf("%+v, want the reason %q", v, words)
	}
	for _, word := range words {
		if !strings.Contains(v.Reason, word) {
			f.Errorf("%q does not say %q", v.Reason, word)
		}
	}
}

func TestWhyAVolumeIsNotServed(t *testing.T) {
	log := &logLines{}
	f := start(t, nil)
	f.stop()
	f.log = slog.New(slog.NewTextHandler(log, nil))
	f.run()
	a := f.joined("dc1", "r1", 28)
	fid := f.assign("").FID
	f.wantReason(1)
	if metrics := f.get("/metrics").body; !strings.Contains(metrics, `weed_master_troubled_volumes{trouble="away"} 0`) {
		t.Fatal(metrics)
	}

	// A copy that takes no blobs.
	for reason, help := range map[string]string{
		"marked by the operator": "volume.mark -writable", "damaged": "volume.export", "no space left on the disk": "free some space",
	} {
		a.set(volumeInfo(1, "", func(i *wire.VolumeInfo) { i.ReadOnly, i.ReadOnlyReason = true, reason }))
		a.beat(true)
		f.wantReason(1, a.url, reason, help)
	}
	a.set(volumeInfo(1, "", func(i *wire.VolumeInfo) { i.ReadOnly, i.ReadOnlyReason = true, "full" }))
	a.beat(true)
	if v := f.listed(1); v.Reason != "" {
		t.Errorf("a full volume is no trouble: %q", v.Reason)
	}
	a.set(volumeInfo(1, "", nil))
	a.beat(true)
	f.wantReason(1)

	// Its files are gone, and are somewhere else.
	held := a.copies()[1]
	a.locked(func() { delete(a.volumes, 1) })
	a.beat(true)
	f.wantReason(1, a.url+" has no files of it", "bring them back", "from a backup")

	// Its server is away.
	a.locked(func() { a.volumes[1] = held })
	a.beat(true)
	a.leave()
	f.wantReason(1, "the volume server "+a.url+" is down", "start it again", "at any address")
	f.get("/"+fid).want(t, 503, "the volume server "+a.url+" is down")
	lookup := f.get("/dir/lookup?volumeId=1").want(t, 200, a.url)
	if !strings.Contains(lookup.header.Get("Weed-Reason"), a.url+" is down") {
		t.Errorf("%+v", lookup.header)
	}
	if metrics := f.get("/metrics").body; !strings.Contains(metrics, `weed_master_troubled_volumes{trouble="away"} 7`) {
		t.Error(metrics)
	}
	f.pulses(3)
	f.get("/readyz").want(t, 200, `"volumes":7,"first":[1,2,3,4,5,6,7]`).want(t, 200, a.url+" is down")
	if n := strings.Count(log.String(), "volumes are degraded"); n == 0 || n > 5 {
		t.Errorf("%d lines in the log", n)
	}
	a.comeBack()
	f.pulses(1, a)
	f.expect("/readyz to tell nothing", !strings.Contains(f.get("/readyz").body, "Troubles"))
	f.wantReason(1)
	if lookup := f.get("/dir/lookup?volumeId=1"); lookup.header.Get("Weed-Reason") != "" {
		t.Errorf("%+v", lookup.header)
	}
}

// TestVolumeWithoutFilesIsReportedFirst degrades two volumes with one heartbeat. Reasons that are due together are logged in
// alphabetical order, which has the read-only copy first.
func TestVolumeWithoutFilesIsReportedFirst(t *testing.T) {
	log := &logLines{}
	f := start(t, nil)
	f.stop()
	f.log = slog.New(slog.NewTextHandler(log, nil))
	f.run()
	a := f.joined("dc1", "r1", 28)
	f.assign("")
	f.wantReason(1)
	f.wantReason(2)
	a.beat(true)
	a.locked(func() {
		marked := a.volumes[2]
		marked.ReadOnly, marked.ReadOnlyReason = true, "marked by the operator"
		a.volumes[2], a.hb.Disks = marked, []wire.Disk{{Dir: "/b", State: "failed"}}
		delete(a.volumes, 1)
	})
	a.beat(true)
	const lost, readOnly = "bring that disk back", "volume.mark -writable"
	f.pulses(3, a)
	f.expect("both complaints", strings.Contains(log.String(), lost) && strings.Contains(log.String(), readOnly))
	if text := log.String(); strings.Index(text, lost) > strings.Index(text, readOnly) {
		t.Errorf("the volume without files was not reported first:\n%s", text)
	}
}

func TestWhyACopyIsMissing(t *testing.T) {
	f := start(t, func(c *Config) { c.RepairDelay = time.Hour })
	a, b := f.volumeServer("dc1", "r1", 20), f.volumeServer("dc1", "r1", 20)
	f.at(a, b)
	f.assign("?replication=001")
	f.expect("the volume to be in order", f.listed(1).Reason == "")
	b.leave()
	f.wantReason(1, "the copy on "+b.url+" is missing", "volume.replicate")
	if v := f.listed(1); len(v.Copies) != 1 || v.Copies[0].Server != a.url {
		t.Errorf("%+v", v)
	}

	// A copy that nobody needs says so itself.
	c := f.volumeServer("dc1", "r1", 20)
	c.set(volumeInfo(1, "other", nil))
	c.beat(true)
	for _, at := range f.listed(1).Copies {
		if at.Stray != (at.Server == c.url) || at.Stray != strings.Contains(at.Reason, "another volume has its id") {
			t.Errorf("%+v", at)
		}
	}
}
