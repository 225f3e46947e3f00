package cassandra

import (
	"testing"

	"weed/filer/store"
)

func TestConfig(t *testing.T) {
	for _, cfg := range []Config{{}, {Hosts: []string{"h"}, Keyspace: "a;b"}, {Hosts: []string{"h"}, Keyspace: "A"},
		{Hosts: []string{"h"}, Timeout: -1}} {
		if _, err := Open(t.Context(), cfg, store.Options{}); err == nil {
			t.Errorf("%+v is accepted", cfg)
		}
	}
}
