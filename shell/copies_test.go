package shell

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

// newPollBench is a bench that does not wait between questions.
func newPollBench(t *testing.T, script map[string][]string) *bench {
	b := newBench(t, func(c *Config) { c.PollEvery = time.Millisecond })
	b.master.set(func() { b.master.script = script })
	return b
}

func TestCopyCommands(t *testing.T) {
	const began, half, done = `{"volumeId":3,"from":"a:1","to":"b:1","doing":"move: begins"}`,
		`{"volumeId":3,"from":"a:1","to":"b:1","doing":"move: b:1 has 5 of 9 bytes"}`, `{"volumeId":3,"from":"a:1","to":"b:1","done":true}`
	const more = `{"volumes":2,"copyBytes":900,"defaultReplication":"000"}`
	const copying = `{"left":2,"copying":[{"volumeId":3,"to":"b:1","bytes":5,"of":9}]}`
	for _, c := range []struct {
		line   string
		script map[string][]string
		out    string // a part of it
		errs   string
		order  string // the last one
		fails  string
	}{
		{line: "volume.move -volumeId=3 -from=a:1 -to=b:1", script: map[string][]string{"/vol/move": {began, half, half, done}},
			out: "Volume 3 is on b:1, and no longer on a:1.\n", errs: "volume 3: move: begins\nvolume 3: move: b:1 has 5 of 9 bytes\n",
			order: "POST /vol/move?from=a%3A1&to=b%3A1&volumeId=3"},
		{line: "volume.move -volumeId=3 -from=a:1 -to=b:1 -json", script: map[string][]string{"/vol/move": {done}},
			out: `{"id":3,"from":"a:1","to":"b:1"}`, order: "POST /vol/move?from=a%3A1&to=b%3A1&volumeId=3"},
		{line: "volume.move -volumeId=3 -from=a:1 -to=b:1", script: map[string][]string{"/vol/move": {began, "409 there is no progress"}},
			fails: "there is no progress"},
		{line: "volume.replicate 3", script: map[string][]string{"/vol/replicate": {half, `{"volumeId":3,"done":true}`}},
			out: "Volume 3 has all its copies again, now also on b:1.\n", order: "POST /vol/replicate?volumeId=3"},
		{line: "volume.replicate 3 -json", script: map[string][]string{"/vol/replicate": {`{"volumeId":3,"done":true}`}}, out: `[{"id":3}]`},
		{line: "volume.replicate", script: map[string][]string{"/vol/replicate/all": {copying, `{"left":0}`}},
			errs: "2 volumes left, copying 3 to b:1 (55%)\n", out: "2 volumes repaired. All volumes have all their copies.\n"},
		{line: "volume.replicate", script: map[string][]string{"/vol/replicate/all": {`{"left":1,"stuck":[{"volumeId":3,"reason":"no slot"}]}`}},
			fails: "1 volume left; volume 3: no slot"},
		{line: "volume.copies -replication=001 -collection= -dryRun", script: map[string][]string{"/vol/copies": {more}},
			out: "2 volumes would get the replication 001: 900 B to copy, 0 B to delete.\n", order: "POST /vol/copies?collection=&dry=true&replication=001"},
		{line: "volume.copies -replication=001 -from=000", script: map[string][]string{"/vol/copies": {more}, "/vol/copies/status": {copying, `{"left":0}`}},
			out: "2 volumes have the replication 001 now.\nNew data still gets the masters' -defaultReplication, 000", errs: "copying 3 to b:1 (55%)"},
		{line: "volume.copies -replication=000 -volumeId=3", script: map[string][]string{"/vol/copies": {`{"volumes":1,"weakened":1}`}},
			fails: "there is no terminal to confirm this", errs: "1 volume will survive fewer failures", order: "POST /vol/copies?dry=true&replication=000&volumeId=3"},
		{line: "volume.copies -replication=001", fails: "upgrade all masters",
			script: map[string][]string{"/vol/copies": {"409 there is nothing at this path: it is not a fid and no path of the master"}}},
		{line: "volume.copies -replication=000 -volumeId=", fails: "is not a volume id"},
		{line: "volume.copies -replication=2", fails: "is not three digits"},
		{line: "volume.copies", fails: "-replication is needed"},
		{line: "volume.adopt -volumeId=3 -server=b:1 -yes", script: map[string][]string{"/vol/adopt": {done}},
			out: "The copy of volume 3 on b:1 now belongs to the volume.\n", errs: "This replaces the copy on b:1 of volume 3 with the content of the other copies.\n",
			order: "POST /vol/adopt?server=b%3A1&volumeId=3"},
		{line: "volume.adopt -volumeId=3 -server=b:1", fails: "there is no terminal to confirm this"},
		{line: "volume.adopt -volumeId=99 -server=b:1", fails: "there is no volume 99"},
		{line: "volume.balance -dryRun", script: map[string][]string{"/vol/balance": {`{"moves":[{"volumeId":3,"from":"a:1","to":"b:1"}]}`}},
			out: "VOLUME  FROM  TO\n     3  a:1   b:1\n"},
		{line: "volume.balance -json", script: map[string][]string{"/vol/balance": {`{"moves":[{"volumeId":3,"from":"a:1","to":"b:1"}]}`}, "/vol/move": {half, done}},
			out: `{"moves":[{"volumeId":3,"from":"a:1","to":"b:1"}],"done":1}`, order: "POST /vol/move?from=a%3A1&to=b%3A1&volumeId=3"},
		{line: "volume.balance", script: map[string][]string{"/vol/balance": {`{"moves":[]}`}}, out: "The slots are used evenly.\n"},
		{line: "server.drain a:1", script: map[string][]string{"/server/drain": {
			`{"server":"a:1","draining":true,"left":2,"moving":[{"volumeId":3},{"volumeId":4}]}`, `{"server":"a:1","draining":true,"left":0,"strays":1}`}},
			errs: "2 volumes left, moving 3 4\n", out: "a:1 holds no volume any more and can be stopped.\nIt has 1 orphan replica that no volume needs",
			order: "POST /server/drain?server=a%3A1"},
		{line: "server.drain a:1", script: map[string][]string{"/server/drain": {"409 not enough space for 1 of the 2 volumes on a:1"}}, fails: "not enough space for 1 of the 2"},
		{line: "server.drain a:1", script: map[string][]string{"/server/drain": {`{"server":"a:1","left":1,"stuck":[{"volumeId":3,"reason":"no free volumes left"}]}`}},
			fails: "1 volume left on a:1, and there is no progress; volume 3: no free volumes left"},
		{line: "server.drain a:1", fails: "do not remove the disk yet", script: map[string][]string{ // a leader of 0.7.0 reports no seats
			"/server/drain": {`{"left":0}`}, "/disk/list": {`{"disks":[{"server":"a:1","dir":"/mnt/a","machine":"alpha"}]}`},
			"/cluster/status": {`{"members":[{"machine":"alpha"}]}`}}},
		{line: "server.drain -undo a:1", script: map[string][]string{"/server/drain": {`{"server":"a:1","left":1}`}},
			out: "a:1 is used again.\n", order: "POST /server/drain?server=a%3A1&undo=true"},
		{line: "server.drain -dryRun a:1", script: map[string][]string{"/server/drain/check": {`{"left":2}`}},
			out: "of 2 volumes, and all of them fit", order: "POST /server/drain/check?server=a%3A1"},
		{line: "server.drain -dryRun -undo a:1", fails: "either -undo or -dryRun"},
		{line: "disk.drain alpha", script: map[string][]string{"/disk/list": {`{}`}, "/server/drain": {`{"left":1}`, `{"left":0}`}},
			out: "alpha holds no volume any more", order: "POST /server/drain?machine=alpha"},
		{line: "disk.drain /alpha", script: map[string][]string{"/disk/list": {`{}`}}, fails: "no server has the directory"},
		{line: "server.giveup -yes a:1", script: map[string][]string{"/server/giveup": {`{"server":"a:1","awaited":["b:1","c:1"]}`}},
			out: "a:1 is given up.\nThe masters still wait for b:1 c:1.\n", order: "POST /server/giveup?server=a%3A1"},
		{line: "server.giveup a:1", fails: "there is no terminal to confirm this"},
	} {
		b := newPollBench(t, c.script)
		err := b.Run(bg, c.line)
		if got := text(err); (c.fails == "") != (err == nil) || !strings.Contains(got, c.fails) {
			t.Errorf("%s: %q, want %q", c.line, got, c.fails)
		}
		if out, errs := b.out.take(), b.errs.take(); !strings.Contains(out, c.out) || !strings.Contains(errs, c.errs) {
			t.Errorf("%s printed %q and %q", c.line, out, errs)
		}
		if orders := b.master.takeOrders(); c.order != "" && (len(orders) == 0 || orders[len(orders)-1] != c.order) {
			t.Errorf("%s: %v", c.line, orders)
		}
	}
}

// TestServersByOtherNames: a server may be typed as any host:port that leads to it.
func TestServersByOtherNames(t *testing.T) {
	const done = `{"volumeId":3,"to":"127.0.0.1:8082","done":true}`
	b := newPollBench(t, map[string][]string{
		"/dir/status": {`{"Topology":{"DataCenters":[{"Id":"dc1","Racks":[{"Id":"r1","DataNodes":[
			{"Url":"localhost:8081"},{"Url":"127.0.0.1:8082"},{"Url":"10.0.0.1:8080"}]}]}]}}`},
		"/vol/move": {done}, "/vol/adopt": {done}, "/server/drain": {`{"server":"127.0.0.1:8082","left":0}`},
	})
	for line, want := range map[string]string{
		"volume.move -volumeId=3 -from=127.0.0.1:8081 -to=localhost:8082": "POST /vol/move?from=localhost%3A8081&to=127.0.0.1%3A8082&volumeId=3",
		"volume.adopt -yes -volumeId=3 -server=localhost:8082":            "POST /vol/adopt?server=127.0.0.1%3A8082&volumeId=3",
		"server.drain localhost:8082":                                     "POST /server/drain?server=127.0.0.1%3A8082",
		"server.drain -undo localhost:8082":                               "POST /server/drain?server=127.0.0.1%3A8082&undo=true",
		"server.drain 127.0.0.1:8083":                                     "POST /server/drain?server=127.0.0.1%3A8083", // the masters say that it is none
	} {
		err := b.Run(bg, line)
		if orders := b.master.takeOrders(); err != nil || len(orders) != 1 || orders[0] != want {
			t.Errorf("%s: %q, %v; want %q", line, orders, err, want)
		}
	}
	b.out.take()
	if err := b.Run(bg, "volume.list -json -server=[::ffff:10.0.0.1]:8080"); err != nil || !strings.Contains(b.out.take(), `"id":3`) {
		t.Errorf("volume.list: %v", err)
	}
	if err := b.Run(bg, "server.drain localhost"); text(err) != `server.drain: "localhost" is not the host:port of a server: server.list lists them` {
		t.Error(err)
	}
}

// TestMastersByOtherNames: what a removal comes to is told of the master that is meant.
func TestMastersByOtherNames(t *testing.T) {
	b := newBench(t, nil)
	b.master.set(func() { b.master.others = `,{"Address":"127.0.0.1:1","Voter":true}` })
	leader := strings.Replace(b.master.address, "127.0.0.1", "localhost", 1)
	if err := b.Run(bg, "cluster.remove -yes "+leader); err != nil {
		t.Fatal(err)
	}
	if plan, want := b.errs.take(), "This removes "+b.master.address+" from the cluster"; !strings.Contains(plan, want) || !strings.Contains(plan, "it leads now") {
		t.Errorf("%q, want %q and that it leads", plan, want)
	}
}

func TestCopyCommandsRefuse(t *testing.T) {
	b := newPollBench(t, nil)
	for line, want := range map[string]string{
		"volume.move -from=a:1 -to=b:1":               "-volumeId is needed",
		"volume.move -volumeId=3 -to=b:1":             "-from is needed",
		"volume.move -volumeId=3 -from=b:1":           "-to is needed",
		"volume.move -volumeId=3 -from=a:1 -to=b:1 x": "unexpected argument",
		"volume.adopt -volumeId=3":                    "-server is needed",
		"volume.replicate x":                          "is not a volume id",
		"volume.balance x":                            "unexpected argument",
		"server.drain":                                "the host:port of a server is needed",
	} {
		if err := b.Run(bg, line); !errors.Is(err, ErrUsage) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
	if orders := b.master.takeOrders(); slices.ContainsFunc(orders, func(o string) bool { return true }) {
		t.Error(orders)
	}
}

// A server that is down is listed with since when; those that take blobs are told apart by the lack of it.
func TestServerListShowsDownServers(t *testing.T) {
	status := func(more string) map[string][]string {
		return map[string][]string{"/dir/status": {`{"Topology":{"DataCenters":[{"Id":"dc1","Racks":[{"Id":"r1","DataNodes":[{"Url":"a:1","PublicUrl":"a:1"}]}]}]},
			"Down":[{"Url":"b:1","PublicUrl":"b:1","DataCenter":"dc1","Rack":"r1","Volumes":3,"Down":true,"DownSinceSecond":1700000000` + more + `}]}`}}
	}
	at := time.Unix(1700000000, 0).Format(time.DateTime)
	for more, want := range map[string]string{"": "  down since " + at + "\n", `,"DownEarlier":true`: "  down since before " + at + "\n",
		`,"Awaited":true`: "  awaited\n"} {
		b := newPollBench(t, status(more))
		if err := b.Run(bg, "server.list"); err != nil {
			t.Fatal(err)
		}
		if out := b.out.take(); !strings.Contains(out, want) || !strings.Contains(out, "  up\n") {
			t.Errorf("%s does not say %q", out, want)
		}
	}
	b := newPollBench(t, status(""))
	if err := b.Run(bg, "server.list -json"); err != nil {
		t.Fatal(err)
	}
	if out := b.out.take(); !strings.Contains(out, `"max":0},{"url":"b:1"`) || !strings.Contains(out, `"down":true,"downSinceSecond":1700000000}`) {
		t.Error(out)
	}
}

// A leader of 0.7.0 does not name the masters of a drained machine.
func TestMachineDrainNamesMastersUnderAnOlderLeader(t *testing.T) {
	for machine, want := range map[string]string{
		"alpha": "run:\n  weed shell -c 'cluster.remove a:9333'\n",
		"a":     "run:\n  weed shell -c 'cluster.remove a:9333'\n",
		"beta":  "run:\n  weed shell -c 'cluster.remove b:9333'\n",
		"b":     "run:\n  weed shell -c 'cluster.remove b:9333'\n",
		"c":     "can be stopped.\n",
	} {
		b := newPollBench(t, map[string][]string{
			"/server/drain":   {`{"left":0}`},
			"/disk/list":      {`{"disks":[{"server":"a:1","machine":"alpha"},{"server":"b:1","machine":"beta"},{"server":"c:1"}]}`},
			"/cluster/status": {`{"members":[{"address":"a:9333","machine":"alpha"},{"address":"b:9333"}]}`},
		})
		err := b.Run(bg, "disk.drain "+machine)
		if out := b.out.take(); err != nil || !strings.HasSuffix(out, want) {
			t.Errorf("%s: printed %q: %v", machine, out, err)
		}
	}
}
