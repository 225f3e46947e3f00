package cmd

import (
	"fmt"
	"strings"
	"testing"

	"weed/raftstore"
)

func TestChooseSeat(t *testing.T) {
	// state returns what the seat with an id has. Each letter of voters is one id.
	state := func(id string, last uint64, voters string) *raftstore.Remains {
		return &raftstore.Remains{ID: id, LastIndex: last, Voters: strings.Split(voters, "")}
	}
	whole := func(id string, last uint64) stoppedSeat {
		return stoppedSeat{keepsMetadata: true, master: state(id, 900, "abc"), metadata: state(id, last, "abc")}
	}
	onlyMaster := func(id string) stoppedSeat { return stoppedSeat{keepsMetadata: true, master: state(id, 1000, "abc")} }
	onlyMetadata := func(id string) stoppedSeat { return stoppedSeat{keepsMetadata: true, metadata: state(id, 5, "abc")} }
	fetching, voter := whole("a", 3), whole("c", 9)
	voter.metadata.Voters = []string{"b", "c"}
	for name, c := range map[string]struct {
		seats []stoppedSeat
		want  string
	}{
		"one disk is lost":                  {[]stoppedSeat{{}, whole("b", 5), whole("c", 5)}, "no recovery is needed"},
		"two disks are lost":                {[]stoppedSeat{{}, whole("b", 5), {}}, "seat 1, master 1"},
		"three masters, and one metadata":   {[]stoppedSeat{onlyMaster("a"), onlyMaster("b"), whole("c", 5)}, "seat 2, master 2"},
		"one master, and three metadata":    {[]stoppedSeat{onlyMetadata("a"), whole("b", 6), onlyMetadata("c")}, "seat 1, master 1"},
		"each seat has a half":              {[]stoppedSeat{{}, onlyMaster("b"), onlyMetadata("c")}, "seat 2, master 1"},
		"the second copy has no vote":       {[]stoppedSeat{fetching, {}, voter}, "seat 2, master 2"},
		"no seat has the metadata":          {[]stoppedSeat{onlyMaster("a"), onlyMaster("b"), {}}, "an intact copy of the metadata"},
		"no seat has a master":              {[]stoppedSeat{onlyMetadata("a"), {}, {}}, "has the masters' state"},
		"a database keeps the metadata":     {[]stoppedSeat{{}, {}, {master: state("c", 7, "abc")}}, "seat 2, master 2"},
		"a database, and two masters":       {[]stoppedSeat{{}, {master: state("b", 7, "abc")}, {master: state("c", 7, "abc")}}, "no recovery is needed"},
		"a recovery that has ended halfway": {[]stoppedSeat{{keepsMetadata: true, master: state("a", 7, "abc"), metadata: state("a", 7, "a")}}, "seat 0, master 0"},
	} {
		best, master, err := chooseSeat(c.seats)
		got := fmt.Sprintf("seat %d, master %d", best, master)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
