package master

import (
	"strings"
	"testing"
)

// A volume server may be named by any address that leads to it.
func TestServersByOtherNames(t *testing.T) {
	f := start(t, nil)
	a, b := f.joined("dc1", "r1", 20), f.joined("dc1", "r1", 20)
	typed := func(v *volumeServer) string {
		name := strings.Replace(v.url, "127.0.0.1", "localhost", 1)
		if name == v.url {
			t.Fatalf("%s is not on loopback", v.url)
		}
		return name
	}
	for _, v := range []*volumeServer{a, b} {
		if to := f.assign("?collection=c&dataNode=" + typed(v)); to.URL != v.url {
			t.Errorf("assigned %s, want %s", to.URL, v.url)
		}
	}
	f.get("/dir/assign?dataNode=localhost:1").want(t, 400, "data node")
	f.post("/vol/move?volumeId=1&from="+typed(a)+"&to="+a.url).want(t, 409, "from and to are the same server")
	f.post("/server/drain?server="+typed(b)).want(t, 200, `"server":"`+b.url+`","draining":true`)
	f.post("/server/drain?undo=true&server="+typed(b)).want(t, 200, `"draining":false`)
	f.post("/server/drain?server=localhost:1").want(t, 404, "server localhost:1 not found")
}
