package shell

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weed/internal/wire"
)

func TestUnknownShardsAreNeitherPresentNorLost(t *testing.T) {
	withShard := func(state string, margin int) string {
		return fmt.Sprintf(`{"volumes":[{"volumeId":7,"scheme":"2+1","margin":%d,
			"shards":[{"state":"intact"},{"state":"missing"},{"state":%q}]}]}`, margin, state)
	}
	unknown, lost, intact := withShard("unknown", 0), withShard("missing", -1), withShard("intact", 0)
	for _, c := range []struct{ command, then, want string }{
		{"disk.giveup", lost, "1 volume (7)"},
		{"disk.giveup", intact, "No volume is lost"},
		{"disk.giveup", unknown, "it is not known what is lost"},
		{"erasure.giveup -volumeId=7", lost, "Volume 7 lacks 2 of its 3 shards"},
		{"check", lost, "LOST"},
		{"check", unknown, "INCOMPLETE"},
	} {
		b := newBench(t, nil)
		b.pollEvery = time.Microsecond
		b.master.set(func() {
			b.master.script = map[string][]string{
				wire.PathOverview: {"{}"}, wire.PathStores: {"{}"}, wire.PathDisks: {"{}"},
				"/vol/status": {fmt.Sprintf(`{"Volumes":{"DataCenters":{"dc":{"r":{%[1]q:[{"id":7,"Sealed":true,"Primary":%[1]q,"Members":[%[1]q]}]}}}}}`,
					b.master.address)},
				"/vol/erasure": {unknown, unknown, c.then},
			}
		})
		if got := text(b.Run(t.Context(), c.command)) + b.out.take() + b.errs.take(); !strings.Contains(got, c.want) {
			t.Errorf("%s with %s: want %q in\n%s", c.command, c.then, c.want, got)
		}
	}
}
