package sectors

import (
	"fmt"
	"slices"
	"testing"

	"weed/client"
	"weed/internal/wire"
)

func TestNoServerDeniesABlobDuringAMove(t *testing.T) {
	t.Parallel()
	for i, replication := range []string{"000", "001"} {
		t.Run(replication, func(t *testing.T) {
			c, servers := newCluster(t, i+2)
			id := c.fill(1, replication, []write{{1, content(1, 100)}})[0]
			volumes, err := c.client.VolumesOf(t.Context(), id)
			must(t, err)
			to := servers[slices.IndexFunc(servers, func(s *server) bool {
				return !slices.ContainsFunc(volumes[0].Copies, func(at client.VolumeCopy) bool { return at.Server == s.address })
			})]
			moved := make(chan error, 1)
			go func() {
				_, err := c.shell(fmt.Sprint("volume.move -volumeId=", id, " -from=", volumes[0].Primary, " -to=", to.address))
				moved <- err
			}()
			for len(moved) == 0 && !t.Failed() {
				for _, s := range servers {
					if status, _ := c.ask(s, "GET", "/"+fidOf(id, 1)); status == 404 {
						t.Errorf("%s responds with 404; the target is %s", s.address, to.address)
					}
				}
			}
			must(t, <-moved)
		})
	}
}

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
