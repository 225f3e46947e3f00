package console

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weed/client"
	"weed/console/internal/traffic"
	"weed/internal/cluster/problems"
	"weed/internal/text/spelling"
	"weed/internal/wire"
)

func TestSpaceIsOneStackedBar(t *testing.T) {
	space := problems.Space{RawBytes: 1000, UsableBytes: 300, Parts: []problems.SpacePart{{Name: "data", Title: "Data", Bytes: 100}, {Name: "unencoded", Returns: "Never shown."},
		{Name: "garbage", Title: "Garbage", Bytes: 250, Returns: "<Soon>.", Command: "weed shell -c volume.vacuum"}, {Name: "free", Title: "Free", Bytes: 650}}}
	var text strings.Builder
	view := spaceViewOf(&space, spelling.Style{CommandLine: true, ToolFlags: "-master=m:1"})
	if err := layout().ExecuteTemplate(&text, "overview", &overview{Space: view}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"data" x="0.00%" width="10.00%"`, `"garbage" x="10.00%" width="25.00%"`, `"free" x="35.00%" width="65.00%"`,
		"About 300 B more fit. The disks have 1000 B", "Garbage <b>250 B</b>", "&lt;Soon&gt;.", "-master=m:1"} {
		if !strings.Contains(text.String(), want) || strings.Contains(text.String(), "Never shown") {
			t.Fatalf("want %s in %s", want, &text)
		}
	}
}

func TestProgressOfWork(t *testing.T) {
	var p progress
	for _, step := range []struct{ left, done, total uint64 }{{800, 0, 800}, {200, 600, 800}, {900, 0, 900}, {0, 0, 0}, {50, 0, 50}} {
		var o wire.Overview
		if step.left > 0 {
			o.Work = []wire.Work{{Kind: wire.WorkRepair, LeftBytes: step.left}}
		}
		if got := append(p.tasksOf(&o), task{})[0]; got.Done != step.done || got.Total != step.total {
			t.Errorf("%+v: %+v", step, got)
		}
	}
	if got := p.tasksOf(&wire.Overview{Copyings: []wire.Copying{{Volume: 1}}}); len(got) != 1 {
		t.Errorf("a volume that moves is shown as %+v", got)
	}
}

func TestRunningRepairIsNotAdvised(t *testing.T) {
	for name, c := range map[string]struct {
		rate    uint64
		copied  uint32
		advised bool
	}{"it waits": {0, 8, true}, "it advances": {1, 8, false}, "it has just begun": {0, 7, false}} {
		o := wire.Overview{Work: []wire.Work{{Kind: wire.WorkRepair, LeftBytes: 9, BytesPerSecond: c.rate}}, Copyings: []wire.Copying{{Volume: c.copied}},
			Troubles: []wire.Trouble{{Diagnosis: wire.Diagnosis{Kind: wire.TroubleCopyMissing, Reason: "use volume.replicate"},
				Volumes: 1, First: []uint32{7}, Outlook: "repair"}}}
		v, advised := &clusterVisit{visit: &visit{}}, false
		for _, p := range problems.Of(&client.ClusterStatus{Leader: "a:1"}, &o, time.Now()) {
			advised = advised || p.Command == "weed disk rebuild" || strings.Contains(p.Advice(), "volume.replicate")
		}
		if v.offerCopies(&o); advised != c.advised || len(v.Forms) > 0 != c.advised {
			t.Errorf("%s: advised is %t, with the forms %v", name, advised, v.Forms)
		}
	}
}

func TestRebuildOfAColumnHasNoRateAtFirst(t *testing.T) {
	for _, running := range []bool{true, false} {
		if problems.IsRepairing(&wire.Overview{Work: []wire.Work{{Kind: wire.WorkRepair, LeftBytes: 9, Running: running}}}) != running {
			t.Errorf("want %t", running)
		}
	}
}

func TestChartsHaveAxesAndGaps(t *testing.T) {
	minute := func(n int64) time.Time { return time.Unix(60*n, 0) }
	charts := trafficCharts(traffic.Load{Past: []traffic.Rate{
		{From: minute(0), To: minute(1), Requests: 10, BytesIn: 3 << 20, HasBytes: true, P99: time.Millisecond},
		{From: minute(1), To: minute(2)},
		{From: minute(5), To: minute(6), Requests: 15, Errors: 5, P99: 2 * time.Millisecond},
	}}, minute(10))
	want := chart{Name: "Requests per second", Now: "–", Note: "Red: 300 server errors in this time.", Top: "20", Begin: "00:00", End: "00:10 UTC",
		Line: "M0,30h0L30,30L30,60L60,60M150,15h0L180,15", BadLine: "M150,45h0L180,45"}
	if charts[0] != want || charts[1].Top != "5 MiB" || charts[1].Line != "M0,24h0L30,24L30,60L60,60" || charts[3].Line != "M0,30h0L30,30M150,0h0L180,0" {
		t.Errorf("%+v", charts)
	}
	samples := []sample{{at: 0}, {at: 900}, {at: 2700}}
	if got := draw("", inBytes, samples, func(sample) cell { return size(1) }).Line; got != "M0,0h0L100,0M300,0h0" {
		t.Errorf("a history that lacks a sample is drawn as %s", got)
	}
}

// The leader needs a second for an overview, so it is asked as seldom as for the history.
func TestTrafficIsMeasuredWithoutAPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var overviews, readings atomic.Int32
		c := &Console{ctx: t.Context(), gateways: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
			readings.Add(1)
			return nil, errors.New("down")
		}}}
		c.overview.fetch = func(context.Context) (wire.Overview, error) {
			overviews.Add(1)
			time.Sleep(time.Second)
			return wire.Overview{Servers: []wire.ServerOverview{{Role: wire.RoleGateway, Address: "g:1"}}}, nil
		}
		go c.watch()
		time.Sleep(time.Hour + 30*time.Second)
		if load := c.traffic.Since(time.Time{}); readings.Load() != 60 || overviews.Load() != 4 || load.Silent != 1 || load.Now != nil {
			t.Errorf("%d readings, %d overviews, %+v", readings.Load(), overviews.Load(), load)
		}
	})
}

func TestBackupNeedsATarget(t *testing.T) {
	for _, lacks := range []bool{false, true} {
		v := newVisit(t, "")
		v.Admin, v.cfg.NoBackupTarget = true, lacks
		if err := inCluster((*clusterVisit).showOverview)(v); err != nil || (len(v.Tools) == 0) != lacks {
			t.Errorf("NoBackupTarget is %t: %v, %v", lacks, v.Tools, err)
		}
	}
}
