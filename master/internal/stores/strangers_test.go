package stores

import (
	"testing"

	"weed/internal/wire"
)

func TestRulingsOnAppeals(t *testing.T) {
	var (
		used      = standing{}
		blank     = standing{isBlank: true}
		blankHeir = standing{isBlank: true, isHeir: true}
		whole     = standing{isBlank: true, isWholeServer: true}
		others    = []string{"b:1", "c:1"}
	)
	for _, c := range []struct {
		name    string
		masters standing
		appeal  wire.Appeal
		want    ruling
	}{
		{"a restored copy", used, wire.Appeal{}, refuse},
		{"a restored copy, and a database", used, wire.Appeal{Metadata: true}, refuse},
		{"a wrong -master", used, wire.Appeal{Missed: others, Brought: true}, refuse},
		{"the only master has lost its directory", blank, wire.Appeal{}, inherit},
		{"all masters have", blank, wire.Appeal{Missed: []string{"a:1"}}, inherit},
		{"one of three has", blank, wire.Appeal{Missed: others}, refuse},
		{"one of three has, and the server is empty", blank, wire.Appeal{Missed: others, Empty: true}, refuse},
		{"new masters at other addresses", blank, wire.Appeal{Missed: others, Brought: true}, inherit},
		{"a new weed server", whole, wire.Appeal{}, refuse},
		{"a new weed server, and another machine", whole, wire.Appeal{Beside: "b:1"}, refuse},
		{"weed server has lost only its master", whole, wire.Appeal{Beside: "a:1"}, inherit},
		{"the operator has named another store", standing{isBlank: true, hasWanted: true}, wire.Appeal{}, refuse},
		{"an empty server reports first", blank, wire.Appeal{Empty: true}, inherit},
		{"an empty server is used again", blank, wire.Appeal{Empty: true, Missed: others, Brought: true}, repin},
		{"an empty server overrides no offer", blankHeir, wire.Appeal{Empty: true}, repin},
		{"volumes override an offer", blankHeir, wire.Appeal{}, inherit},
		{"names override no offer", blankHeir, wire.Appeal{Metadata: true, Beside: "a:1"}, refuse},
		{"the own names of weed server, without volumes", whole, wire.Appeal{Metadata: true, Beside: "a:1"}, inherit},
		{"a filer that was left running", blank, wire.Appeal{Metadata: true}, refuse},
		{"a trial, and an empty server that runs", used, wire.Appeal{Empty: true, Settled: true}, refuse},
		{"that server after a restart", used, wire.Appeal{Empty: true}, repin},
		{"empty metadata", blank, wire.Appeal{Metadata: true, Empty: true}, repin},
		{"away while an older release lost its masters", standing{knowsSender: true}, wire.Appeal{}, repin},
	} {
		c.masters.members = []string{"a:1"}
		if got := c.masters.rule(&c.appeal); got != c.want {
			t.Errorf("%s: ruling %d, want %d", c.name, got, c.want)
		}
	}
}
