package replication

import "testing"

func TestSilenceRepeatsOneByteAndAGapRepeatsTheRest(t *testing.T) {
	const life, size = 1 << 20, 3 << 20
	kept := Durable{Config: Config{Epoch: 1, Primary: "b", Members: []Server{"a", "b"}, Copies: 2}, Complete: 1, History: History{{Epoch: 1, Start: LogStart}}}
	g := NewGroup(7, "a", NewLeases(life, Times{Lease: simLease}, 0), kept, Origin{}, LogStart, false, 0)
	now := Instant(0)
	g.Configured(Config{Epoch: 2, Primary: "a", Members: []Server{"a", "b"}, Copies: 2}, now)
	hear := func(m Message) []Effect {
		m.Epoch, m.Round, m.Life = 2, g.progress["b"].round, life
		return g.Receive("b", m, now)
	}
	wantShipped := func(when string, want int64, effects []Effect) (last Message) {
		t.Helper()
		var bytes int64
		for _, e := range effects {
			if e.Kind == EffectSend {
				bytes, last = bytes+e.Message.Size, e.Message
			}
		}
		if bytes != want {
			t.Fatalf("%s, the primary ships %d bytes, want %d", when, bytes, want)
		}
		return last
	}
	hear(Message{Kind: MsgReport, Offset: knowsMore, Length: LogStart})
	hear(Message{Kind: MsgAck, Length: LogStart})
	_, effects, err := g.Propose(size, true, now)
	if err != nil {
		t.Fatal(err)
	}
	wantShipped("at first", size, effects)
	for range 2 { // the repetition is lost, too
		now += simLease / 5
		probe := wantShipped("after a silence", 1, g.Tick(now))
		gap := Message{Kind: MsgGap, Offset: probe.Offset, Length: LogStart + 1<<20}
		wantShipped("after a gap", size-1<<20, hear(gap))
		wantShipped("after the same gap", 0, hear(gap))
	}
	g.origin.Floor = LogStart + size // the offsets of a compacted log mean other bytes
	if m := wantShipped("after a vacuum", 0, g.Tick(now+simLease/5)); m.Kind != MsgSync {
		t.Errorf("after a vacuum, the primary sends %+v", m)
	}
}
