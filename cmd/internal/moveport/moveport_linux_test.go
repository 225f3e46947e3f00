package moveport

import (
	"maps"
	"testing"

	"weed/internal/security/secret"
	"weed/internal/test/freeport"
)

func TestOnlyOneOfTwoStartsGetsAFreePort(t *testing.T) {
	port := freeport.Port(t)
	var first, second Chooser
	defer second.Close()
	if !first.Take("127.0.0.1", port, 1) || second.Take("127.0.0.1", port, 1) {
		t.Error("the port should go to the first start alone")
	}
	first.Close()
	if !second.Take("127.0.0.1", port, 1) {
		t.Error("the port was not given up")
	}
}

func FuzzParse(f *testing.F) {
	f.Add("volume.port=21000 disks.masterPort=70000 dir=1 =\n")
	f.Fuzz(func(t *testing.T, text string) {
		if moves := Parse(text); !maps.Equal(Parse(moves.String()), moves) || moves["dir"] != 0 {
			t.Errorf("%q gives %v", text, moves)
		}
	})
}

func TestTwinsThatStartTogetherFindEachOther(t *testing.T) {
	shared, port := secret.New(), freeport.Ports(t, 1)
	for i, store := range []struct {
		own  *secret.Secret
		want int
	}{{shared, 0}, {secret.New(), 0}, {shared, port}} {
		var c Chooser
		t.Cleanup(c.Close)
		if got := c.TwinAt(t.Context(), store.own, "127.0.0.1", port, 1); got != store.want {
			t.Errorf("store %d finds a twin at %d", i, got)
		}
	}
}
