//go:build integration

package testcluster_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

func (c *machines) health(flags ...string) error {
	tool := testcluster.Start(c.t, append([]string{"health"}, flags...)...)
	if code := tool.Wait(); code != 0 {
		return fmt.Errorf("exit code %d: %s", code, tool.Log())
	}
	return nil
}

// TestMachinesGetNewAddresses follows docs/reference/cluster.md: all machines move at once, and one of them then comes back with a damaged master.
func TestMachinesGetNewAddresses(t *testing.T) {
	t.Parallel()
	c := newMachines(t, 6, func() testcluster.Place { return testcluster.FreePlace(t) })
	awaitSynced := func() {
		testcluster.WaitFor(t, "all are in sync", func() error { return c.health("-synced", c.all[0].at.Addr, c.all[1].at.Addr, c.all[2].at.Addr) })
	}
	for _, m := range c.all[:3] {
		c.join(m)
	}
	c.putObjects(c.all[0].s3, "/old")
	awaitSynced()
	awaitMaintenance := func(status int) {
		testcluster.WaitFor(t, "MinIO's probe says whether a machine may stop", func() error {
			return testcluster.Do("GET", "http://"+c.all[1].s3+"/minio/health/cluster?maintenance=true", "").Want(status)
		})
	}
	awaitMaintenance(200)
	for i, m := range c.all[:3] {
		if m.Kill(); i == 0 {
			awaitMaintenance(412)
		}
		c.all[3+i].dir = m.dir
	}
	c.all = c.all[3:]
	for _, m := range c.all {
		c.join(m)
	}
	c.wantObjects(c.all[1].s3, "/old")
	awaitSynced()

	damaged := c.all[2]
	damaged.Kill()
	if err := c.health("-syncedOnce", c.all[0].at.Addr+"/healthz"); err != nil {
		t.Errorf("a machine that has caught up, while another is down: %v", err)
	}
	path := filepath.Join(damaged.dir, "master", "raft", "raft.db")
	image, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, bytes.ReplaceAll(image, []byte("CurrentTerm"), []byte("CurrentTerl")), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	damaged.Restart()
	awaitSynced()
	if !strings.Contains(damaged.Log(), "this master's state is damaged") {
		t.Error("the damage was not noticed")
	}
	c.putObjects(damaged.s3, "/new")
}

// Two stores with one secret are founded at the same addresses, so their servers and volumes have the same names. Then the first store moves.
func TestMovedStoreKeepsOutOfTheStoreAtItsFormerAddresses(t *testing.T) {
	t.Parallel()
	stayed := newMachines(t, 6, func() testcluster.Place { return testcluster.FreePlace(t) })
	moved := *stayed
	stayed.all, moved.all = stayed.all[:3], stayed.all[3:]
	start := func(c *machines) {
		for _, m := range c.all {
			c.join(m)
		}
	}
	fill := func(bucket string) {
		start(stayed)
		stayed.putObjects(stayed.all[0].s3, bucket)
		stayed.awaitWell()
	}
	fill("/moved")
	for i, m := range stayed.all {
		m.Kill()
		m.dir, moved.all[i].dir = moved.all[i].dir, m.dir
	}
	fill("/stayed")

	start(&moved)
	for _, refusal := range []string{"masters disagree.*at the former addresses", "members disagree.*at the former addresses"} {
		testcluster.WaitFor(t, "the moved store is refused", func() error {
			if !regexp.MustCompile(refusal).MatchString(moved.all[0].Log() + moved.all[1].Log() + moved.all[2].Log()) {
				return fmt.Errorf("no log has %q", refusal)
			}
			return nil
		})
	}
	if log := moved.all[0].Log() + moved.all[1].Log() + moved.all[2].Log(); strings.Contains(log, "409 Conflict") {
		t.Error("a volume server of the moved store has connected to a former address")
	}
	stayed.wantObjects(stayed.all[1].s3, "/stayed")
	for _, m := range stayed.all {
		m.Kill()
	}
	moved.wantObjects(moved.all[1].s3, "/moved")
}
