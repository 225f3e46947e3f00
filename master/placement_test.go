package master

import (
	"log/slog"
	"strings"
	"testing"

	"weed/internal/wire"
)

// Files of placement 100 are moved from one server to another. Inside a data center that keeps the placement; when
// both copies come to be in one, the log says so.
func TestMovedFilesThatBreakThePlacement(t *testing.T) {
	lines := &logLines{}
	f := start(t, nil)
	f.stop()
	f.log = slog.New(slog.NewTextHandler(lines, nil))
	f.run()
	const warning = "break its placement"
	info := volumeInfo(5, "", func(i *wire.VolumeInfo) { i.ReplicaPlacement.DiffDataCenterCount = 1 })
	pair := func(centers ...string) (servers []*volumeServer) {
		for _, dc := range centers {
			v := f.volumeServer(dc, "r1", 7)
			v.set(info)
			servers = append(servers, v)
		}
		return servers
	}
	move := func(from, to []*volumeServer) {
		for _, v := range from {
			v.hb.Leaving = true
			v.beat(false)
			for _, s := range to {
				s.set(v.copies()[5])
			}
		}
		f.complete(5, to...)
	}
	first, inside, across := pair("dc1", "dc2"), pair("dc1", "dc2"), pair("dc2", "dc2")
	move(nil, first)
	move(first, inside)
	if log := lines.String(); strings.Contains(log, warning) {
		t.Fatal("a move inside of data centers keeps the placement: ", log)
	}
	move(inside, across)
	var said string
	for line := range strings.Lines(lines.String()) {
		if strings.Contains(line, warning) {
			said = line
		}
	}
	f.expect("a warning", said != "")
	for _, want := range []string{"level=WARN", "volume=5", "replication=100", "dataCenters=1", across[0].url, across[1].url} {
		if !strings.Contains(said, want) {
			t.Errorf("the warning lacks %s: %s", want, said)
		}
	}
	if n := strings.Count(lines.String(), warning); n != 1 {
		t.Errorf("%d warnings of one volume", n)
	}
}
