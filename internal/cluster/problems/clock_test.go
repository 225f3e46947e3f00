package problems

import (
	"strings"
	"testing"

	"weed/internal/text/spelling"
	"weed/internal/wire"
)

func withClock(years int, witness string, expires bool) func(*store) {
	return func(s *store) {
		s.Clock = wire.ClockStatus{Trusted: testTime.UnixMilli(), Machine: testTime.AddDate(years, 0, 0).UnixMilli(), Doubted: []string{"a:9333", "a:8080"},
			Witness: witness, Expires: expires}
	}
}

func TestAStoreThatWasOffGetsANote(t *testing.T) {
	s := healthyStore()
	withClock(1, "", false)(s)
	s.Clock.Ahead = []uint32{3, 7}
	var style spelling.Style
	notes := strings.Join(Notes(&s.Overview, nil, style), "\n")
	if len(s.findings()) > 0 || !strings.Contains(notes, "clock.confirm 2031-01-01") || !strings.Contains(notes, "ahead: 3, 7.") {
		t.Errorf("%+v, and the notes %s", s.findings(), notes)
	}
	if withClock(-1, "", false)(s); len(s.findings()) != 1 {
		t.Errorf("a clock that went back: %+v", s.findings())
	}
	if withClock(-60, "", true)(s); s.findings()[0].Command != "" {
		t.Errorf("a clock of 1970: %+v", s.findings())
	}
	if got := BackupAge(wire.BackupStatus{Time: testTime.Unix()}, testTime.AddDate(-10, 0, 0)); got != "dated 2030-01-01 00:00 UTC" {
		t.Errorf("a backup of the future: %s", got)
	}
}
