package master

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// What is written piece by piece is what encoding/json makes of the whole, in pages, too.
func TestVolumeStatusIsWrittenAsItGoes(t *testing.T) {
	f := start(t, nil)
	for i := range 6 {
		f.joined(fmt.Sprint("dc", i/3), fmt.Sprint("r<", i/2), 7)
	}
	f.get("/vol/grow?count=20").want(t, 200, "")
	stray := f.volumeServer("dc1", "r9", 7)
	stray.set(volumeInfo(1, "other", nil))
	stray.beat(true)
	type answer struct {
		Version string
		Volumes struct {
			Max, Free   int
			DataCenters map[string]map[string]map[string][]json.RawMessage
			Next        int `json:",omitempty"`
		}
	}
	var all answer
	plain, pretty := f.get("/vol/status").want(t, 200, ""), f.get("/vol/status?pretty=y").want(t, 200, "")
	plain.into(t, &all)
	var again, indented bytes.Buffer
	encoder := json.NewEncoder(&again)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(&all); err != nil {
		t.Fatal(err)
	}
	if got := strings.TrimSpace(again.String()); got != plain.body {
		t.Errorf("got\n%s, encoding/json has\n%s", plain.body, got)
	}
	if err := json.Indent(&indented, []byte(plain.body), "", "  "); err != nil || indented.String() != pretty.body {
		t.Errorf("%v: got\n%s, want\n%s", err, pretty.body, indented.String())
	}
	whole, copies := 0, map[string]bool{}
	for _, center := range all.Volumes.DataCenters {
		for _, rack := range center {
			for server, volumes := range rack {
				for _, v := range volumes {
					copies[server+string(v)] = true
					whole++
				}
			}
		}
	}
	pages := 0
	for from := 0; pages == 0 || from > 0; pages++ {
		var page answer
		f.get(fmt.Sprintf("/vol/status?from=%d&limit=3", from)).want(t, 200, "").into(t, &page)
		for _, center := range page.Volumes.DataCenters {
			for _, rack := range center {
				for server, volumes := range rack {
					for _, v := range volumes {
						delete(copies, server+string(v))
						whole--
					}
				}
			}
		}
		from = page.Volumes.Next
	}
	if len(copies) != 0 || whole != 0 || pages != 7 {
		t.Errorf("%d pages lack %v, and %d copies too many or too few are in them", pages, copies, whole)
	}
	f.get("/vol/status?limit=0").want(t, 406, "limit")
	f.get("/vol/status?limit=100000").want(t, 406, "limit")
	f.get("/vol/status?from=x").want(t, 406, "from")
}
