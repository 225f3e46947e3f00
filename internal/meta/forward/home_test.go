package forward

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/store"
)

func TestClientStaysWithItsStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g[0].store.Store(7)
		g[1].store.Store(7)
		c := g.client(t)
		wantLeader := func(want, when string) {
			t.Helper()
			time.Sleep(time.Second)
			if p := c.current.Load(); p == nil || p.address != want {
				t.Fatalf("%s: the leader is %+v, want %s", when, p, want)
			}
		}
		wantLeader("0", "at first")

		for _, other := range []uint64{9, 0} { // a restored store, and a new one
			g[1].cutConnections()
			g[1].store.Store(other)
			g[1].term.Store(50)
			wantLeader("0", "beside a stranger with a higher term")
		}
		g[0].term.Store(0)
		if err := c.Ping(t.Context()); !errors.Is(err, store.ErrUnavailable) {
			t.Fatalf("only the stranger leads: %v", err)
		}

		g[0].store.Store(8) // as -acceptStore does
		g[1].cutConnections()
		g[1].store.Store(8)
		wantLeader("1", "after the own metadata has changed its store")
	})
}

func TestNewClientGoesByTheMostMembers(t *testing.T) {
	for _, c := range []struct {
		name    string
		stores  []uint64 // the leader's first
		untried int
		want    bool
	}{
		{"all agree", []uint64{7, 7, 7}, 0, true},
		{"two of three, while the third hangs", []uint64{7, 7}, 1, true},
		{"a stranger responds first", []uint64{9}, 2, false},
		{"a stranger among two", []uint64{9, 7, 7}, 0, false},
		{"a new store among two", []uint64{0, 7, 7}, 0, false},
		{"a tie", []uint64{9, 7}, 0, false},
		{"the others are down", []uint64{7}, 0, true},
		{"a store grows", []uint64{7, 0, 0}, 0, true},
		{"the first start", []uint64{0, 0, 0}, 0, true},
	} {
		peers := map[string]*peer{}
		for i, line := range c.stores {
			peers[string(rune('a'+i))] = &peer{link: new(link), status: Status{Store: line, NamesStore: true}}
		}
		if got := new(home).admits(peers["a"], peers, c.untried); got != c.want {
			t.Errorf("%s: admitted %v, want %v", c.name, got, c.want)
		}
	}
}
