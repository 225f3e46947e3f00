package master

import (
	"log/slog"
	"strings"
	"testing"

	"weed/internal/wire"
)

// An operator moves old files back over newer ones. No other copy tells the server what is missing: the masters do.
func TestOlderFilesMovedBack(t *testing.T) {
	log := &logLines{}
	f := start(t, nil)
	f.stop()
	f.log = slog.New(slog.NewTextHandler(log, nil))
	f.run()
	a := f.joined("dc1", "r1", 7)
	f.get("/vol/grow?count=1").want(t, 200, "")
	report := func(bytes uint64, change func(*wire.VolumeInfo)) {
		t.Helper()
		info := a.copies()[1]
		info.SizeBytes, info.LogLength = bytes, bytes
		if change != nil {
			change(&info)
		}
		a.set(info)
	}
	want := func(what string, warned bool) {
		t.Helper()
		v := f.listed(1)
		if !v.Writable {
			t.Errorf("%s: no blobs are taken: %+v", what, v)
		}
		if !warned && v.Reason != "" {
			t.Errorf("%s: %q", what, v.Reason)
		}
		for _, word := range []string{a.url, "older", "bring the newer files back", "volume.adopt"} {
			if warned && !strings.Contains(v.Reason, word) {
				t.Errorf("%s: %q does not say %q", what, v.Reason, word)
			}
		}
	}
	report(800, nil)
	a.beat(false)
	want("as it was written", false)
	for what, stop := range map[string]func(){"stopped": a.leave, "killed": func() {}} {
		stop()
		report(500, nil)
		a.comeBack()
		want(what+", with older files", true)
		report(900, nil)
		a.beat(false)
		want(what+", with older files that were written to", true)
		stop()
		report(1000, nil)
		a.comeBack()
		want(what+", with the newer files", false)
		report(800, nil) // for the next round
		a.comeBack()
		f.post("/vol/adopt?volumeId=1&server="+a.url).want(t, 200, `"done":true`)
		want(what+", with older files that the operator makes do with", false)
	}
	// A compaction makes files shorter, but not the log.
	report(800, func(i *wire.VolumeInfo) {
		i.SizeBytes, i.CompactRevision, i.CompactFloor = 300, i.CompactRevision+1, 700
	})
	a.comeBack()
	want("compacted", false)

	f.stop() // as `weed server` does together with its volume server
	f.run()
	report(700, nil)
	a.comeBack()
	f.pulses(3, a)
	f.expect("the log to say it", strings.Contains(log.String(), "first=[1]") && strings.Contains(log.String(), "is older than one that was there before"))
	if metrics := f.get("/metrics").body; !strings.Contains(metrics, `weed_master_troubled_volumes{trouble="older"} 1`) {
		t.Error(metrics)
	}
}
