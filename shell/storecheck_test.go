package shell

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weed/client"
)

// The only copy that is up has a damaged blob. Nobody may be told to delete its object while another copy may come back.
func TestCheckAdvisesNoDeletionWhileACopyIsMissing(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"needles":[{"key":1,"cookie":2,"offset":8,"damage":"wrong checksum"}]}`)
	}))
	defer server.Close()
	reach, err := client.New(client.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer reach.Close()
	for replication, want := range map[string]string{"000": "or delete it.", "001": "Delete nothing yet."} {
		var v client.Volume
		v.ID, v.Replication, v.Copies = 3, replication, make([]client.VolumeCopy, 1)
		v.Copies[0].Server = server.Listener.Addr().String()
		c := storeCheck{report: storeReport{Verdict: verdictLost}}
		if err := c.readVolume(t.Context(), &Env{Client: reach}, &v); err != nil {
			t.Fatal(err)
		}
		if text := c.report.verdictText(); len(c.report.LostBlobs) != 1 || !strings.Contains(text, want) {
			t.Errorf("replication %s: lost %q, and the verdict is %q, want %q", replication, c.report.LostBlobs, text, want)
		}
	}
}

// The store must not forget copies that differ, and only their servers can tell which copy is wrong.
func TestCheckStartsScrubsOfCopiesThatDiffer(t *testing.T) {
	reach, err := client.New(client.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer reach.Close()
	cluster := &copies{crc: map[string]uint32{}}
	var v client.Volume
	v.ID, v.Replication, v.Copies = 3, "001", make([]client.VolumeCopy, 2)
	for i := range v.Copies {
		server := httptest.NewServer(cluster)
		defer server.Close()
		v.Copies[i].Server = server.Listener.Addr().String()
	}
	for crc, want := range []string{"", "POST 3, POST 3"} {
		cluster.crc[v.Copies[1].Server] = uint32(crc)
		err := new(storeCheck).readVolume(t.Context(), &Env{Client: reach}, &v)
		if got := strings.Join(cluster.orders, ", "); err != nil || got != want {
			t.Errorf("checksums 0 and %d: scrubs %q, want %q: %v", crc, got, want, err)
		}
	}
}

func TestCheckNamesTheRemedyForDamagedPiecesOfDeletedObjects(t *testing.T) {
	for _, want := range []struct {
		verdict    string
		set        uint64
		unreadable int
		advice     bool
	}{{verdictDegraded, 7, 1, true}, {verdictLost, 7, 1, false}, {verdictIncomplete, 7, 1, false}, {verdictDegraded, 0, 1, false}, {verdictDegraded, 7, 0, false}} {
		c, v, text := storeCheck{report: storeReport{Verdict: want.verdict}}, new(client.Volume), new(strings.Builder)
		v.Column.Set = want.set
		c.noteRead(v, &client.VolumeFsck{}, want.unreadable)
		if err := c.report.write(text); err != nil || strings.Contains(text.String(), "fs.verify -fix") != want.advice {
			t.Errorf("%+v: %v\n%s", want, err, text)
		}
	}
}
