//go:build integration

package testcluster_test

import (
	"fmt"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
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
