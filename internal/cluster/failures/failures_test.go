package failures

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/wire"
)

func TestWhichFailuresCount(t *testing.T) {
	for _, c := range []struct {
		name, role, steps string
		count             uint64
		ongoing           bool
	}{
		{"a client has got an error", wire.RoleGateway, "fail", 1, true},
		{"its retry has worked", wire.RoleGateway, "fail 3s fail 3s ok", 0, false},
		{"another operation has worked", wire.RoleFiler, "fail other", 1, true},
		{"some requests keep failing", wire.RoleGateway, "fail ok 20s fail ok", 2, true},
		{"no client has tried again", wire.RoleGateway, "fail 30s", 1, false},
		{"long ago", wire.RoleGateway, "fail 15m", 0, false},
		{"clients have gone to another copy", wire.RoleVolume, "fail 9s fail", 0, false},
		{"two failovers", wire.RoleVolume, "fail 30s fail", 0, false},
		{"longer than a failover", wire.RoleMaster, "fail 6s fail 6s fail", 3, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var tally Tally
			for step := range strings.FieldsSeq(c.steps) {
				switch wait, _ := time.ParseDuration(step); step {
				case "fail":
					tally.Fail(Request{c.role, "PUT"}, "a:1", "why")
				case "ok":
					tally.Succeed(Request{c.role, "PUT"})
				case "other":
					tally.Succeed(Request{c.role, "GET"})
				default:
					time.Sleep(wait)
				}
			}
			if got := tally.Recent(); len(got) != 1 || got[0].Count != c.count || got[0].Ongoing != c.ongoing {
				t.Errorf("%s: %+v, want the count %d, and ongoing %v", c.name, got, c.count, c.ongoing)
			}
			time.Sleep(memory)
			if tally.Recent(); len(tally.Recent()) > 0 {
				t.Errorf("%s: an idle server keeps reporting", c.name)
			}
		})
	}
}
