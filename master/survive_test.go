package master

import "testing"

func TestClusterSurvivesMachines(t *testing.T) {
	t.Parallel()
	masters := trio(t)
	leader := masters[0]
	a, b := leader.volumeServer("dc1", "r1", 40), leader.volumeServer("dc1", "r1", 40)
	upgrade(a, b)
	leader.at(a, b)
	for _, bad := range []string{"", "losses=0", "losses=3", "losses=1&dry=maybe"} {
		leader.post("/cluster/survive/set?"+bad).want(t, 406, "losses is 1 or 2")
	}
	leader.post("/cluster/survive/set?losses=1").want(t, 409, "needs 3 to survive the loss of 1")
	c := leader.volumeServer("dc1", "r1", 40)
	upgrade(c)
	leader.at(a, b, c)
	leader.post("/cluster/survive/set?losses=2").want(t, 409, "needs 5 to survive the loss of 2")
	leader.post("/cluster/survive/set?losses=1&dry=true").want(t, 200, `"unit":"machine","replication":"001"`)
	leader.get("/cluster/survive").want(t, 200, `"losses":0`)
}

func TestSurviveNeedsAllMasters(t *testing.T) {
	t.Parallel()
	masters := trio(t)
	leader := masters[0]
	a, b, c := leader.volumeServer("dc1", "r1", 40), leader.volumeServer("dc1", "r1", 40), leader.volumeServer("dc1", "r1", 40)
	leader.at(a, b, c)
	masters[2].stop()
	leader.post("/cluster/survive/set?losses=1").want(t, 409, masters[2].cfg.Address+" don't respond, or are too old")
}
