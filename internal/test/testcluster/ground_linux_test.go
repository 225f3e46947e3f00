//go:build integration

package testcluster_test

import (
	"syscall"
	"testing"

	"weed/internal/test/need"
	"weed/internal/test/testcluster"
)

// newGround returns nodes in a network of their own, and a small disk.
func newGround(t *testing.T) *ground {
	t.Helper()
	g := &ground{disk: t.TempDir()}
	need.Root(t, "mount a small disk", syscall.Mount("tmpfs", g.disk, "tmpfs", 0, "size=256m"))
	t.Cleanup(func() { // after the servers have ended
		if err := syscall.Unmount(g.disk, 0); err != nil {
			t.Errorf("unmount: %v", err)
		}
	})
	network := testcluster.NewNetwork(t)
	nodes := make(map[string]testcluster.Node)
	g.place = func() testcluster.Place {
		node := network.Add()
		at := node.Place("8080")
		nodes[at.Addr] = node
		return at
	}
	g.cut = func(from, to string) (heal func()) {
		network.CutOneWay(nodes[from], nodes[to])
		return func() { network.HealOneWay(nodes[from], nodes[to]) }
	}
	g.slow = func(to string, kilobits int) (heal func(), err error) {
		if err := network.Slow(nodes[to], kilobits); err != nil {
			return nil, err
		}
		return func() {
			if err := network.Fast(nodes[to]); err != nil {
				t.Error(err)
			}
		}, nil
	}
	return g
}
