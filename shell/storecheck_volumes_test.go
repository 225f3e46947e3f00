package shell

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weed/client"
	"weed/internal/wire"
)

func TestCheckReadsAllDisksAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// Each volume takes a minute. The servers a and b share their volumes, and c has two disks.
		var volumes []*client.Volume
		for _, servers := range strings.Fields("ab ab ab c c c c c c d d d") {
			v := new(client.Volume)
			for _, server := range servers {
				v.Copies = append(v.Copies, client.VolumeCopy{Server: string(server)})
			}
			volumes = append(volumes, v)
		}
		begun, read := time.Now(), make(chan *client.Volume, len(volumes))
		readers := readersOf(&wire.Overview{Servers: []wire.ServerOverview{{Address: "c", Disks: make([]wire.Disk, 2)}}})
		err := readers.readAll(volumes, func(v *client.Volume) error {
			<-time.After(time.Minute)
			read <- v
			return nil
		})
		close(read)
		distinct := map[*client.Volume]bool{}
		for v := range read {
			distinct[v] = true
		}
		if took := time.Since(begun); err != nil || took != 3*time.Minute || len(distinct) != len(volumes) {
			t.Errorf("%d volumes took %v: %v", len(distinct), took, err)
		}
	})
}

func TestCheckCountsAllLostBlobsOfAVolume(t *testing.T) {
	const blobs = 2*maxListedFinds + 1
	var needles []string
	for i := 1; i <= blobs; i++ {
		needles = append(needles, fmt.Sprintf(`{"key":%d,"cookie":2,"offset":%d,"damage":"wrong checksum"}`, i, 8*i))
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"needles":[%s]}`, strings.Join(needles, ","))
	}))
	defer server.Close()
	reach, err := client.New(client.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer reach.Close()
	at := client.VolumeCopy{Server: server.Listener.Addr().String()}
	var v client.Volume
	v.ID, v.Replication, v.Copies = 3, "001", []client.VolumeCopy{at, at}
	var c storeCheck
	if err := c.readVolume(t.Context(), &Env{Client: reach}, &v); err != nil || c.report.LostBlobCount != blobs || c.report.damaged {
		t.Errorf("%d lost blobs, and a scrub is advised: %t: %v", c.report.LostBlobCount, c.report.damaged, err)
	}
}
