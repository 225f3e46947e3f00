//go:build integration

package testcluster_test

import (
	"testing"

	"weed/internal/test/testcluster"
)

// newGround returns nodes in a network of their own, and a small disk.
func newGround(t *testing.T) *ground {
	t.Helper()
	g := &ground{disk: smallDisk(t, "size=256m")}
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
