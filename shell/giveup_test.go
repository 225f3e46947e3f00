package shell

import (
	"strings"
	"testing"

	"weed/internal/wire"
)

// After server.giveup the masters forget a volume of a server that is down. Its locked versions still need -lost.
func TestLockedVolumeOfADownServerNeedsLost(t *testing.T) {
	for line, want := range map[string]string{
		"disk.giveup -yes":                  "add -lost='once a:1'",
		"volume.forget -yes -volumeId=7":    "use disk.giveup with -lost",
		"disk.giveup -yes -lost='once a:1'": "Volume 7 is given up",
	} {
		b := newPollBench(t, map[string][]string{
			wire.PathOverview: {`{"servers":[{"role":"` + wire.RoleVolume + `","address":"once a:1","downSince":1}]}`},
			wire.PathStores:   {`{"stores":[{"id":"unsearchable"}]}`}, wire.PathDisks: {"{}"},
			"/dir/status": {`{"Down":[{"Url":"once a:1","Down":true}]}`},
			"/vol/status": {`{"Volumes":{"Away":[{"id":7,"Members":["once a:1"]}]}}`}, "/vol/erasure": {"{}"}, "/vol/forget": {"{}"},
		})
		if got := text(b.Run(t.Context(), line)) + b.out.take(); !strings.Contains(got, want) {
			t.Errorf("%s: want %q in\n%s", line, want, got)
		}
	}
}
