package replication

import "testing"

// heir returns the group of the server h, whose copy was complete in epoch 3 as the primary s.
func heir() *Group {
	kept := Durable{Config: Config{Epoch: 3, Primary: "s", Members: []Server{"s", "t"}, Copies: 2}, History: History{{3, LogStart}}, Complete: 3}
	leases := NewLeases(1<<20, Times{Lease: simLease}, 0)
	leases.SetFormer("s")
	return NewGroup(7, "h", leases, kept, Origin{}, 1000, false, 0)
}

func pairOf(epoch uint64, primary, other Server) Config {
	return Config{Epoch: epoch, Primary: primary, Members: []Server{primary, other}, Copies: 2}
}

func TestCopyStandsForItsFormerServer(t *testing.T) {
	for name, c := range map[string]struct {
		configs            []Config
		inherits, complete bool
	}{
		"after the split":                  {nil, true, false},
		"the other member is renamed":      {[]Config{pairOf(4, "s", "u")}, true, false},
		"both members are renamed":         {[]Config{pairOf(4, "s", "u"), pairOf(5, "h", "u")}, false, true},
		"it has missed an epoch":           {[]Config{pairOf(5, "s", "t")}, false, false},
		"it is added after a gap":          {[]Config{pairOf(5, "t", "h")}, false, false},
		"the former server has left":       {[]Config{pairOf(4, "t", "u")}, false, false},
		"the former server is back":        {[]Config{pairOf(4, "t", "u"), pairOf(5, "t", "s")}, false, false},
		"another copy is all that is left": {[]Config{{Epoch: 6, Primary: "s", Members: []Server{"s"}, Copies: 2}}, false, false},
	} {
		g := heir()
		for _, config := range c.configs {
			g.Configured(config, 1)
		}
		if g.Status().Inherits != c.inherits || g.complete() != c.complete {
			t.Errorf("%s: inherits is %v, and complete is %v", name, g.Status().Inherits, g.complete())
		}
	}
}

// A copy that is being filled has the history of its epoch, but may lack acknowledged writes.
func TestLearnerDoesNotStandForItsFormerServer(t *testing.T) {
	g, config := heir(), pairOf(9, "t", "s")
	g.Receive("t", Message{Kind: MsgSync, Epoch: 9, Round: 1, Config: &config}, 1)
	g.Receive("t", Message{Kind: MsgAlign, Epoch: 9, Round: 1, Life: 1 << 20, Offset: 1000, History: History{{3, LogStart}, {9, 1000}}}, 2)
	if s := g.Status(); s.WholeIn != 9 || s.Inherits {
		t.Errorf("%+v", s)
	}
}

// The primary may have lost what it had not synced. It must not cut the other member's log to its own.
func TestRenamedPrimaryLetsTheLongestLogLead(t *testing.T) {
	g := heir()
	g.Configured(pairOf(4, "h", "t"), 1)
	g.Tick(simLease / 5)
	report := Message{Kind: MsgReport, Epoch: 4, Life: 1, Length: 2000, History: History{{3, LogStart}}, Complete: 4}
	for _, e := range g.Receive("t", report, simLease/4) {
		if e.Kind == EffectConfigure && e.Config.Primary == "t" && len(e.Config.Members) == 2 {
			return
		}
	}
	t.Errorf("the shorter log leads: %+v", g.Status())
}
