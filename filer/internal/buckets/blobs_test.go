package buckets

import (
	"testing"

	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/meta/capability"
)

type spreadStore struct {
	store.ContentStore
	spread store.Spread
}

func (s spreadStore) Spread() store.Spread { return s.spread }

func TestContentsAreStoredInRowsOnlyWithEnoughCopies(t *testing.T) {
	group := func(dataCenters, racks, servers int) store.ContentStore {
		return spreadStore{spread: store.Spread{DataCenters: dataCenters, Racks: racks, Servers: servers}}
	}
	for _, c := range []struct {
		store       store.ContentStore
		replication string
		want        bool
	}{
		{nil, "000", true}, {nil, "001", false},
		{group(1, 1, 3), "001", true}, {group(1, 1, 3), "002", true}, {group(1, 1, 2), "002", false}, {group(1, 1, 3), "010", false},
		{group(1, 2, 3), "011", true}, {group(1, 3, 3), "100", false}, {group(2, 2, 3), "110", false}, {group(3, 3, 3), "200", true},
	} {
		p, err := blob.ParsePlacement(c.replication)
		if err != nil || hasCopiesFor(new(capability.Of(c.store)), p) != c.want {
			t.Errorf("%s in %+v: want %v (%v)", c.replication, c.store, c.want, err)
		}
	}
}
