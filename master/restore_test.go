package master

import (
	"testing"
	"time"

	"weed/internal/wire"
	"weed/master/internal/async/asynctest"
)

func TestRestoredMasterKeepsTheTrustedTime(t *testing.T) {
	now := asynctest.NewClock().Now()
	for age, doubts := range map[time.Duration]bool{24 * time.Hour: false, 10 * 365 * 24 * time.Hour: true} {
		dir, saved := t.TempDir(), now.Add(-age)
		if err := Restore(t.Context(), dir, &wire.Records{Clock: wire.TrustedTime{Time: saved.UnixMilli(), Since: saved.UnixMilli()}}, nil); err != nil {
			t.Fatal(err)
		}
		f := start(t, func(c *Config) { c.MetaDir = dir })
		if cutoff := f.m.node.Clocks.Cutoff(now); cutoff.Before(now.Add(-time.Hour)) != doubts {
			t.Errorf("a backup from %s lets data expire by %s", saved, cutoff)
		}
	}
}
