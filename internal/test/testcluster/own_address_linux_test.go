//go:build integration

package testcluster_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
	"weed/internal/test/testfiles"
)

// SeaweedFS's Compose files give a volume server no -ip.
func TestVolumeServerWithoutIP(t *testing.T) {
	t.Parallel()
	network := testcluster.NewNetwork(t)
	master, volume := network.Add().Place("9333"), network.Add().Place("8080")
	host, _, _ := strings.Cut(master.Addr, ":")
	leader := testcluster.StartAt(t, master, "master", "-ip="+host, "-mdir=m")

	hidden := testcluster.StartAt(t, volume, "volume", "-mserver="+master.Addr, "-port=8081")
	waitLog(t, hidden, "-ip.bind=0.0.0.0")
	hidden.Kill()

	testcluster.StartAt(t, volume, "volume", "-mserver="+master.Addr, "-ip.bind=0.0.0.0")
	waitLog(t, leader, fmt.Sprintf("volume server joined server=%s ", volume.Addr))
}

// Debian's installer maps a machine's own name to 127.0.1.1. The start explains that, and its advice forms the cluster.
func TestPeersWithDebiansHostsFile(t *testing.T) {
	t.Parallel()
	network := testcluster.NewNetwork(t)
	c := newMachines(t, 3, func() testcluster.Place { return network.Add().Place("9333") })
	start := func(own int, flags ...string) {
		var hosts string
		for i, m := range c.all {
			address, _, _ := strings.Cut(m.at.Addr, ":")
			if i == own {
				address = "127.0.1.1"
			}
			hosts += fmt.Sprintf("%s node%d\n", address, i)
		}
		m, file := c.all[own], testfiles.Write(t, filepath.Join(t.TempDir(), "hosts"), []byte(hosts))
		at := m.at
		at.Wrap = slices.Concat(at.Wrap, []string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, file})
		m.Process = testcluster.StartAt(t, at, append([]string{"server", "-dir=" + m.dir, fmt.Sprint("-ip=node", own), "-peers=node0,node1,node2",
			"-secretFile=" + c.secret, "-pulseSeconds=1"}, flags...)...)
	}
	for i, m := range c.all {
		start(i)
		waitLog(t, m.Process, "/etc/hosts: give -ip.bind=0.0.0.0")
	}
	for i, m := range c.all {
		m.Term()
		start(i, "-ip.bind=0.0.0.0")
	}
	for _, m := range c.all {
		waitLog(t, m.Process, "weed is ready")
		if strings.Contains(m.Log(), "/etc/hosts") {
			t.Errorf("the warning stays: %s", m.Log())
		}
	}
}
