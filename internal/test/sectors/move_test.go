package sectors

import (
	"testing"

	"weed/internal/wire"
)

func TestEmptyTargetOfAMoveRedirects(t *testing.T) {
	c, _ := newCluster(t, 1)
	id := c.fill(1, "000", []write{{1, content(1, 100)}})[0]
	to := c.addServer()
	must(t, c.client.PostJSON(t.Context(), to.address, wire.PathVolumeCreate, wire.CreateVolume{ID: id, Replication: "000", Bytes: 200}, nil))
	must(t, c.wantStatus(to, "GET", "/"+fidOf(id, 1), 301))
	to.stop()
	c.start(to)
	must(t, c.wantStatus(to, "GET", "/"+fidOf(id, 1), 301))
}
