package plan

import (
	"strings"
	"testing"

	"weed/internal/cluster/space"
	"weed/master/state"
)

// Only the first server has space beside its reserve. All attempts fail.
func TestServerThatKeepsRefusingIsAvoided(t *testing.T) {
	onlyReserve := space.Free{Spare: -1, Work: 1 << 40, Volume: 1 << 30}
	set, coded, copied := closedSet(5), codedFacts(), factsOf("a1 a1g a1 a1", "001", "off")
	set.Reports, set.Servers[4].Free = set.Reports[1:], onlyReserve
	coded.Shards, coded.Servers[3].Free, copied.Servers[3].Free = coded.Shards[:2], onlyReserve, onlyReserve
	dropMember(copied)
	fail := func(m *Memory, s *Step) state.ServerID {
		m.Note(s, errSim)
		return s.Server
	}
	for want, attempt := range map[string]func() state.ServerID{
		"0 0 4 4 0 4":       func() state.ServerID { return fail(&set.Memory, setStepOf(set, RebuildColumn)) },
		"s2 s2 s3 s3 s2 s3": func() state.ServerID { return fail(&coded.Memory, stepOf(t, coded, Send)) },
		"s2 s2 s3": func() state.ServerID { // the server does not respond to the command, so it is not blamed at once
			s := stepOf(t, copied, Begin)
			copied.Memory.NoteCopies(s, nil, copied.Now)
			copied.Memory.NoteCopies(&Step{Action: Withdraw, Failure: errSim}, nil, copied.Now)
			copied.Memory.Transfer = Transfer{}
			return s.Server
		},
	} {
		var got []string
		for range strings.Fields(want) {
			got = append(got, string(attempt()))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("the attempts go to %s, want %s", got, want)
		}
	}
}
