//go:build integration

package testcluster_test

import (
	"fmt"
	"testing"

	"weed/internal/test/testcluster"
)

func TestFilersImpossibleReplicationShowsBeforeAWrite(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	master := "-master=" + c.StartMaster().Addr
	c.StartVolume()
	c.StartFiler("-defaultReplicaPlacement=001")
	awaitRefusals(t, []string{master}, "replication 001", "-defaultReplicaPlacement")
	c.StartVolume()
	testcluster.WaitFor(t, "the warning ends", func() error {
		if out, code := weed(t, "status", master); code != 0 {
			return fmt.Errorf("exit code %d: %s", code, out)
		}
		return nil
	})
}
