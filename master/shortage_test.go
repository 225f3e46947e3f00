package master

import (
	"strings"
	"testing"

	"weed/internal/wire"
)

// TestShortage: who gets no volume hears the old text, in a field that is nothing else, and beside it what is in the way and
// what to do.
func TestShortage(t *testing.T) {
	const (
		none    = `{"error":"No free volumes left!","detail":"`
		noPlace = `{"error":"Cannot grow volume group! Not enough data node found!","detail":"`
	)
	f := start(t, nil)
	f.get("/dir/assign").want(t, 404, none+"No volume server has reported: start one with -master=")
	a := f.joined("dc1", "r1", 1)
	f.assign("")
	f.get("/dir/assign?collection=x").want(t, 404, none+"All slots are taken on 1 of 1 volume servers, which have 1: start them with a higher -max")

	b := f.volumeServer("dc1", "r2", 7)
	b.hb.Blocked, b.hb.Disks = 7, []wire.Disk{{Dir: "/data/b", ShortBytes: 120 << 20}}
	b.beat(true)
	f.get("/dir/assign?collection=x").want(t, 404, none+"The disk is full on "+b.url+" in /data/b (120 MB more must be free)")
	f.get("/dir/status").want(t, 200, `"Max":8,"Free":0`)

	b.hb.Blocked, b.hb.Disks = 0, nil
	b.beat(true)
	r := f.get("/dir/assign?replication=110").want(t, 500, noPlace+"Replication 110 needs free slots in 2 data centers and in 2 racks of one data center.")
	if !strings.Contains(r.body, "Volume servers with free slots: 1 in dc1/r2.") || !strings.Contains(r.body, "start the 1 without a free slot with a higher -max") {
		t.Error(r.body)
	}
	f.post("/submit?replication=001").want(t, 500, noPlace+"Replication 001 needs free slots on 2 servers of one rack.")
	a.answers(wire.PathVolumeCreate, 507)
	b.answers(wire.PathVolumeCreate, 507)
	f.get("/dir/assign?collection=x").want(t, 500, `execute the command: see the master's log","detail":"a volume server did not execute a command: `)
}
