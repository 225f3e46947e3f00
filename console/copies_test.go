package console

import (
	"testing"
	"time"

	"weed/client"
	"weed/internal/cluster/problems"
	"weed/internal/text/spelling"
	"weed/internal/wire"
)

func TestDataWithOneCopy(t *testing.T) {
	o := wire.Overview{DefaultReplication: "000", OneCopy: wire.Usage{Volumes: 7, Blobs: 1, Bytes: 900}}
	v := &clusterVisit{visit: newVisit(t, "")}
	show := func() {
		o.Servers = []wire.ServerOverview{{Role: wire.RoleVolume, FreeSlots: 1}}
		v.Findings = findingsOf(spelling.Style{}, problems.Of(&client.ClusterStatus{Leader: "a:1"}, &o, time.Now())...)
		v.offerCopies(&o)
	}
	if show(); len(v.Findings)+len(v.Forms) > 0 {
		t.Errorf("a cluster that wants one copy shows %v and %v", v.Findings, v.Forms)
	}
	o.DefaultReplication = "001"
	show()
	if len(v.Findings) != 1 || v.Findings[0].What != "900 B in 7 volumes still has one copy." || len(v.Forms) != 1 {
		t.Fatalf("%v and %v", v.Findings, v.Forms)
	}
	a := actions[v.Forms[0].Name]
	if line := a.line(func(string) string { return v.Forms[0].Fields[0].Value }); line != `volume.copies -from=000 -replication="001"` {
		t.Error(line)
	}
}

// Without the flag the command would change all collections.
func TestCopiesOfTheDefaultCollection(t *testing.T) {
	a, values := actions["collectionCopies"], map[string]string{"-replication": "000"}
	if line := a.line(func(name string) string { return values[name] }); line != `volume.copies -collection="" -replication="000"` {
		t.Error(line)
	}
}
