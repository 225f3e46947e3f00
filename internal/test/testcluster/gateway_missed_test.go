//go:build integration

package testcluster_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

// awaitVerdict waits until weed status -details has an exit code and all texts.
func (c *machines) awaitVerdict(m *machine, code int, texts ...string) {
	c.t.Helper()
	testcluster.WaitFor(c.t, fmt.Sprintf("the status has the code %d and %q", code, texts), func() error {
		tool := testcluster.StartAt(c.t, m.at, "status", "-details", "-master="+m.at.Addr, "-secretFile="+c.secret)
		got := tool.Wait()
		if out := strings.Join(strings.Fields(tool.Log()), " "); got != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
			return fmt.Errorf("exit code %d:\n%s", got, tool.Log())
		}
		return nil
	})
}

func TestStoreMissesItsOnlyGateway(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	m := c.all[0]
	awaitSaved := func(want string) {
		testcluster.WaitFor(t, "the master has saved "+want, func() error {
			got, err := os.ReadFile(filepath.Join(m.dir, "master", "gateway"))
			if err == nil && string(got) != want {
				return fmt.Errorf("it has %q", got)
			}
			return err
		})
	}
	c.alone(m, "-secretFile="+c.secret)
	awaitSaved(m.s3)
	m.Term()
	c.alone(m, "-secretFile="+c.secret, "-s3=false")
	c.awaitVerdict(m, 2, "No S3 gateway is running", "server.forget "+m.s3)
	c.awaitShell(m, "server.forget "+m.s3, "is forgotten")
	c.awaitVerdict(m, 0)
	awaitSaved("")
}

func TestRemovedMachineTakesItsGatewayAlong(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 3)
	for _, m := range c.all {
		c.join(m)
	}
	gone, left := c.all[2], c.all[0]
	c.awaitVerdict(left, 0, gone.s3)
	c.awaitShell(left, "cluster.transfer "+left.at.Addr)
	c.awaitVerdict(left, 0, gone.s3)
	gone.Kill()
	c.awaitShell(left, "cluster.remove -yes "+gone.at.Addr)
	testcluster.WaitFor(t, "only the stopped servers are forgotten", func() error {
		var o wire.Overview
		_ = json.Unmarshal([]byte(left.get(wire.PathOverview)), &o) // an empty overview lacks the gateways that run
		if len(o.Running(wire.RoleGateway)) != 2 || slices.ContainsFunc(o.Servers, func(s wire.ServerOverview) bool { return s.Address == gone.s3 || s.Address == gone.filerAt }) {
			return fmt.Errorf("the servers are %+v", o.Servers)
		}
		return nil
	})
}
