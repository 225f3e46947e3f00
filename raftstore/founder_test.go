package raftstore

import (
	"net"
	"sync/atomic"
	"testing"
)

// On a slow disk, a roll call can fall between a founder's bootstrap and the moment at which it has its origin.
func TestFounderWithoutItsOriginIsNoOtherCluster(t *testing.T) {
	all := newNodes(t, 2)
	var alarms atomic.Int32
	for _, n := range all {
		n.adapt = func(cfg *Config) {
			cfg.Claimed = func(string, string) { alarms.Add(1) }
			cfg.Meet = cfg.Claimed
		}
	}
	all.start()
	other := all.leader(t)
	slow := all.without(other)[0]
	defer slow.stream.origin.Store(slow.stream.origin.Swap(nil))

	roll := attendance{part: slow.attendance.part, traits: map[string]traits{}}
	roll.callRoll(t.Context())
	if n := alarms.Swap(0); n != 0 || len(roll.absent) > 0 {
		t.Errorf("its roll call has raised %d alarms, and misses %v", n, roll.absent)
	}
	older := messenger{part: slow.messenger.part, idle: map[string]net.Conn{}}
	defer older.closeIdle(nil)
	for origin, want := range map[string]int32{"": 0, "0123": 1} {
		if _, err := older.send(t.Context(), other.id, admitRequest{Op: opHello, Member: true, identity: identity{Origin: origin}}); err != nil {
			t.Fatal(err)
		}
		if n := alarms.Swap(0); n != want {
			t.Errorf("a roll call with the origin %q has raised %d alarms, want %d", origin, n, want)
		}
	}
}
