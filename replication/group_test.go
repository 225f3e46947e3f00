package replication

import (
	"testing"
)

// A server whose disk gets full while it takes up its place in an epoch says so, for the epoch waits for it: nobody
// else would ever leave it out, as it is there and keeps its promises.
func TestNewMemberThatFailsResigns(t *testing.T) {
	g := NewGroup(7, "c", NewLeases(1<<20, Times{Lease: simLease}, 0), Durable{}, Origin{}, LogStart, false, 0)
	now := Instant(0)
	three := Config{Epoch: 3, Primary: "a", Members: []Server{"a", "b", "c"}, Copies: 3}
	g.Configured(three, now)
	g.Failed(now)
	told := map[Server]bool{}
	for range 20 {
		now += simLease / 10
		for _, e := range g.Tick(now) {
			if e.Kind == EffectSend && e.Message.Kind == MsgResign && e.Message.Epoch == 3 {
				told[e.To] = true
			}
		}
	}
	if !told["a"] || !told["b"] {
		t.Fatalf("only %v know that it can't go on", told)
	}
	// The one who leads asks for an epoch without it.
	a := NewGroup(7, "a", NewLeases(1<<20, Times{Lease: simLease}, 0), Durable{Config: three, Complete: 3}, Origin{}, LogStart, true, 0)
	asked := false
	for range 30 {
		now += simLease / 10
		effects := a.Receive("c", Message{Kind: MsgResign, Epoch: 3, Life: 1 << 20}, now)
		for _, e := range append(effects, a.Tick(now)...) {
			asked = asked || e.Kind == EffectConfigure && !e.Config.Has("c")
		}
	}
	if !asked {
		t.Fatal("it is not left out")
	}
}

// A follower to whom what is committed is no whole record has something else than the others, and serves nothing.
func TestCommittedRecordsAreWhole(t *testing.T) {
	two := Config{Epoch: 3, Primary: "a", Members: []Server{"a", "b"}, Copies: 2}
	g := NewGroup(7, "b", NewLeases(1<<20, Times{Lease: simLease}, 0), Durable{Config: two, Complete: 3}, Origin{}, 1000, false, 0)
	g.aligned, g.begun, g.committed, g.serveFrom = true, true, 1000, 500
	for whole, want := range map[int64]bool{600: false, 1000: true} {
		g.Whole(whole)
		if got := g.Status().InSync; got != want {
			t.Errorf("whole up to %d: in sync %v", whole, got)
		}
	}
}

// A server that has kept, as an outsider, that the volume is held by a server of its own name alone asks for an epoch of
// its own and leads it. One that knows that it lacks a part of the log does not.
func TestSoleMemberThatWasOutside(t *testing.T) {
	sole := Config{Epoch: 4, Primary: "a", Members: []Server{"a"}, Copies: 1}
	for name, row := range map[string]struct {
		history History
		leads   bool
	}{
		"never in a group": {nil, true},
		"lacks the end":    {History{{Epoch: 4, Start: 2000}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewGroup(7, "a", NewLeases(1<<20, Times{Lease: simLease}, 0), Durable{Config: sole, History: row.history}, Origin{}, 1000, false, 0)
			for now := Instant(0); now < 3*simLease; now += simLease / 10 {
				for _, e := range append([]Effect(nil), g.Tick(now)...) {
					if e.Kind == EffectConfigure {
						g.Configured(e.Config, now)
					}
				}
			}
			if s := g.Status(); s.InSync != row.leads || row.leads && (s.Config.Epoch != 5 || s.Role != Primary || s.Length != 1000) {
				t.Fatalf("%+v", s)
			}
		})
	}
}

func TestRepeatedAlignmentTruncatesNothing(t *testing.T) {
	const life = 1 << 20
	two := Config{Epoch: 3, Primary: "a", Members: []Server{"a", "b"}, Copies: 2}
	g := NewGroup(7, "b", NewLeases(life, Times{Lease: simLease}, 0), Durable{Config: two, Complete: 3}, Origin{}, 1000, false, 0)
	align := Message{Kind: MsgAlign, Offset: 800, History: History{{Epoch: 3, Start: 800}}}
	for _, m := range []Message{{Kind: MsgSync}, align, {Kind: MsgAppend, Offset: 800, Bytes: make([]byte, 80)}, align} {
		m.Epoch, m.Round, m.Life = 3, 1, life
		g.Receive("a", m, 0)
	}
	if length := g.Status().Length; length != 880 {
		t.Errorf("the log has %d bytes, want 880", length)
	}
}

// The former primary may have acknowledged all that the log has, although this server has not yet learned that it is committed.
func TestNewPrimaryKeepsTheWritesOfItsPredecessor(t *testing.T) {
	three := Config{Epoch: 3, Primary: "a", Members: []Server{"a", "b", "c"}, Copies: 3}
	kept := Durable{Config: three, Complete: 3, History: History{{Epoch: 3, Start: LogStart}}}
	g := NewGroup(7, "b", NewLeases(1<<20, Times{Lease: simLease}, 0), kept, Origin{}, 1000, false, 0)
	g.Configured(Config{Epoch: 4, Primary: "b", Members: []Server{"b", "c"}, Copies: 3}, 0)
	g.Configured(Config{Epoch: 5, Primary: "b", Members: []Server{"b"}, Copies: 3}, 0)
	if length := g.Status().Length; length != 1000 {
		t.Errorf("the log has %d bytes, want 1000", length)
	}
}
