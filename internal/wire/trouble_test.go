package wire

import (
	"fmt"
	"testing"
)

func TestKindsOfOlderReasons(t *testing.T) {
	for _, c := range []struct{ reason, want string }{
		{"the volume server a:1, [::1]:2 is down: start it again with its directories, at any address", "away [a:1 [::1]:2]"},
		{"the disk of /d on a:1 has failed: bring that disk back, or restore the volume from a backup", "away [a:1]"},
		{"it has 5 of its 6 shards: all blobs can be read; a:1 has no files of it: bring them back", "away [a:1]"},
		{"it has 3 of its 6 shards (missing or damaged on a:1), but needs 4, so some blobs can't be read", "too_few_shards [a:1]"},
		{"it has 5 of its 6 shards (missing or damaged on a:1): all blobs can be read", "shard_missing [a:1]"},
		{"the copy on a:1 does not know yet whether it has everything: if that lasts, check", "unsynced [a:1]"},
		{"it lacks acknowledged writes that only the orphan replica on a:1 has", "lacks_writes [a:1]"},
		{"its last copy, on a:1, is older than the volume was", "older [a:1]"},
		{"the copy on a:1 is read-only, damaged (its log has lost its end): it is fetched again", "lost_end [a:1]"},
		{"the disk of /d on a:1 is read-only, so the volume accepts no new blobs: volume.replicate creates the missing copies now", "copy_missing [a:1]"},
		{"the copy on a:1 is read-only, marked by the operator: volume.mark -writable removes the mark", "read_only [a:1]"},
		{"a copy is catching up: the volume accepts new blobs afterwards", "catching_up []"},
		{"something else", " []"},
	} {
		if d := (Diagnosis{Reason: c.reason}).OrWords(); fmt.Sprint(d.Kind, " ", d.Servers) != c.want {
			t.Errorf("%+v, want %s", d, c.want)
		}
	}
}
