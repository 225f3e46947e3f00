package volume

import (
	"strings"
	"testing"

	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
)

// publicAddresses are those that a fakeMaster names for holders.
var publicAddresses = map[string]string{"proxied:1": "https://files.example.com/weed01/", "named:1": "files.example.com"}

func TestOnlyClientsAreSentToPublicAddresses(t *testing.T) {
	const path = "/9,01637037d6"
	for holder, want := range map[string]string{"proxied:1": "https://files.example.com/weed01", "named:1": "http://files.example.com"} {
		n := start(t, nil)
		n.master.hold("9", holder)
		n.get(path).want(301).has("Location", want+path)
		n.get(path, wire.HeaderStore, clusterid.Line(1).String()).want(301).has("Location", "http://"+holder+path)
	}
}

func TestOlderMasterGetsNoScheme(t *testing.T) {
	n := run(t, func(c *Config) { c.PublicURL = "https://files.example.com" })
	eventually(t, "the server says what to do", func() bool {
		reason := n.beat.Refusal()
		return reason != nil && strings.Contains(*reason, "leave the scheme out")
	})
	if n.master.count() > 0 {
		t.Error("the master got a heartbeat")
	}
}
