package console

import (
	"fmt"
	"strings"
	"testing"

	"weed/client"
	"weed/internal/wire"
)

func TestFittingSchemes(t *testing.T) {
	// Each word is a server: its data center, its rack, and "-" if it is down. The first server is the primary.
	for _, c := range []struct{ servers, replication, want string }{
		{"a1 a1", "001", "[]"},
		{"a1 a1 a1", "001", "[2+1]"},
		{"a1 a1 a1-", "001", "[]"},
		{"a1 a1 a1 a1", "000", "[2+1 3+1 2+2]"},
		{"a1 a1 a1 a1 a1", "002", "[2+2 3+2]"},
		{"a1 a1 a2 a2", "010", "[2+2]"},
		{"a1 a1 a1 b1 b1 b1", "001", "[2+1]"},
		{"a1 a1 a1 b1 b1 b1", "100", "[2+2 3+3]"},
	} {
		servers := []wire.ServerOverview{{Role: wire.RoleFiler, DataCenter: "a"}}
		for i, word := range strings.Fields(c.servers) {
			servers = append(servers, wire.ServerOverview{Role: wire.RoleVolume, Address: fmt.Sprint(i), DataCenter: word[:1], Rack: word[1:2], DownSince: int64(len(word) - 2)})
		}
		if got := fmt.Sprint(fittingSchemes(servers, []client.Volume{{Primary: "0", Replication: c.replication}})); got != c.want {
			t.Errorf("%s with %s: %s, want %s", c.servers, c.replication, got, c.want)
		}
	}
	// Each letter is the machine of a disk.
	for disks, want := range map[string]string{"aaaa": "[2+1 3+1 2+2]", "aabbcc": "[2+1 2+2 3+2 4+2 3+3]"} {
		var servers []wire.ServerOverview
		for i, machine := range disks {
			servers = append(servers, wire.ServerOverview{Role: wire.RoleVolume, Address: fmt.Sprint(i), Machine: string(machine)})
		}
		if got := fmt.Sprint(fittingSchemes(servers, []client.Volume{{Primary: "0", Replication: "001"}})); got != want {
			t.Errorf("%s: %s, want %s", disks, got, want)
		}
	}
}
