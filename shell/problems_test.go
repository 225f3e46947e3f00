package shell

import (
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/cluster/problems"
	"weed/internal/text/spelling"
	"weed/internal/wire"
)

func TestDeadDiskIsThreeLines(t *testing.T) {
	s := survey{masters: client.ClusterStatus{Leader: "a:1"}, overview: &wire.Overview{Servers: []wire.ServerOverview{
		{Role: wire.RoleVolume, Address: "a:2", FreeSlots: 1, Disks: []wire.Disk{{Dir: "/d1"}, {Dir: "/d2", State: "failed", Reason: "input/output error"}}}},
		Troubles: []wire.Trouble{{Volumes: 5, Diagnosis: wire.Diagnosis{Kind: wire.TroubleCopyMissing}},
			{Volumes: 6, Diagnosis: wire.Diagnosis{Kind: wire.TroubleShardMissing}}}}}
	s.problems = problems.Of(&s.masters, s.overview, time.Now())
	style := spelling.Style{EverydayFlags: "-master=a:1"}
	for details, want := range map[bool]string{
		false: `ERROR: The disk of /d2 on a:2 has failed.
  Mount it again, after umount -l. If that fails, mount an empty disk at the same path.
  Command: weed disk replace /d2 -master=a:1

For the details: weed status -details -master=a:1
`,
		true: `ERROR: The disk of /d2 on a:2 has failed.
  Mount it again, after umount -l. If that fails, mount an empty disk at the same path. Reason:
  input/output error. It is used again by itself when it works.
  Effect: 11 volumes lack a copy or a shard.
  Command: weed disk replace /d2 -master=a:1
`} {
		var got strings.Builder
		found, _ := s.findings(style)
		problemWriter{style, details}.writeProblems(&got, found)
		if got.String() != want {
			t.Errorf("got\n%s\nwant\n%s", &got, want)
		}
	}
}
