package shell

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"weed/client"
	"weed/internal/text/spelling"
	"weed/internal/wire"
)

// A situation is what the masters report. It begins as a healthy store with -survive=1, whose disks are a quarter full.
type situation struct {
	masters client.ClusterStatus
	wire.Overview
}

const tib = 1 << 40

func newSituation(machines, disks int) *situation {
	s := &situation{Overview: wire.Overview{DefaultReplication: "001", Survive: wire.Survive{Losses: 1}, Space: &wire.Space{UsableBytes: 8 * tib},
		Collections: map[string]wire.Usage{"": {Bytes: 3 * tib}}, Survival: &wire.Survival{Machines: []int{9}, Disks: []int{0, 9}}}}
	if machines > 1 {
		s.Survival.Machines = s.Survival.Disks
	}
	for i := range 3 {
		host := fmt.Sprint("nas", 1+i%machines)
		s.masters.Members = append(s.masters.Members, client.Member{Address: fmt.Sprint(host, ":", 9334+i), Machine: host, Voter: true})
	}
	for i := range machines * disks {
		host := fmt.Sprint("nas", 1+i/disks)
		s.Servers = append(s.Servers, wire.ServerOverview{Role: wire.RoleVolume, Address: fmt.Sprint(host, ":", 8080+i%disks), Machine: host, FreeSlots: 9,
			Disks: []wire.Disk{{Dir: fmt.Sprint("/mnt/d", 1+i%disks), Volumes: 9, TotalBytes: 4 * tib, FreeBytes: 3 * tib, SpareBytes: 3 * tib}}})
	}
	return s
}

func (s *situation) degrade(kind wire.TroubleKind, repair wire.Work) {
	repair.Kind, repair.LeftBytes = wire.WorkRepair, tib-repair.DoneBytes
	s.Work, s.Survival = []wire.Work{repair}, &wire.Survival{Machines: []int{9}, Disks: []int{9}}
	s.Troubles = []wire.Trouble{{Volumes: 9, Diagnosis: wire.Diagnosis{Kind: kind, Reason: "a piece is missing", Servers: []string{"nas1:8081"}}}}
}

func (s *situation) failDisk(i int) {
	s.Servers[i].Disks[0] = wire.Disk{Dir: s.Servers[i].Disks[0].Dir, State: "failed", Reason: "input/output error"}
	s.degrade(wire.TroubleColumnMissing, wire.Work{})
}

func (s *situation) silence(i int, slow bool) {
	s.Servers[i].DownSince, s.Servers[i].Slow, s.Servers[i].Disks = 1, slow, nil
	s.degrade(wire.TroubleColumnMissing, wire.Work{})
}

func (s *situation) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case wire.PathOverview:
		_ = json.NewEncoder(w).Encode(&s.Overview)
	case wire.PathStores:
		fmt.Fprint(w, "{}")
	default:
		s.masters.Leader = r.Host
		_ = json.NewEncoder(w).Encode(&s.masters)
	}
}

var situations = []struct {
	name            string
	machines, disks int
	change          func(*situation)
}{
	{"four healthy disks", 1, 4, func(*situation) {}},
	{"three healthy machines", 3, 1, func(*situation) {}},
	{"a new leader waits for reports", 1, 4, func(s *situation) { s.Survival.Partial, s.Space, s.Servers = true, nil, s.Servers[:2] }},
	{"a disk is slow", 1, 4, func(s *situation) { s.silence(1, true) }},
	{"a disk has failed", 1, 4, func(s *situation) { s.failDisk(1) }},
	{"its replacement is mounted", 1, 4, func(s *situation) {
		s.failDisk(1)
		d := &s.Servers[1].Disks[0]
		d.State, d.Blank = "missing", true
	}},
	{"its replacement was mounted before a restart", 1, 4, func(s *situation) {
		s.degrade(wire.TroubleColumnMissing, wire.Work{})
		d := &s.Servers[1].Disks[0]
		d.Volumes, d.FreeBytes = 0, d.TotalBytes
	}},
	{"its master moves to another disk", 1, 4, func(s *situation) { s.masters.Members[0].MissingSeconds, s.masters.Members[0].Machine = 9, "nas1" }},
	{"its replacement is being filled", 1, 4, func(s *situation) {
		s.degrade(wire.TroubleColumnMissing, wire.Work{Running: true, Filling: "nas1:8081", DoneBytes: tib / 4, BytesPerSecond: 100 << 20, LeftSeconds: 7864})
		s.Copyings = []wire.Copying{{Volume: 2, To: "nas1:8081", Doing: "return: nas1:8081 has 0 B of 8 B"}}
	}},
	{"two disks have failed", 1, 4, func(s *situation) {
		s.failDisk(1)
		s.failDisk(2)
		s.Troubles[0].Kind, s.Survival.Unreadable, s.Work = wire.TroubleStripesLost, 9, nil
	}},
	{"a machine has just been killed", 3, 1, func(s *situation) {
		s.silence(0, false)
		s.masters.Members[0].MissingSeconds, s.Space.UsableBytes = 9, 0
	}},
	{"the data can't spread over the machines", 3, 1, func(s *situation) { s.Survival.Machines = []int{2, 7} }},
	{"the disks are full", 1, 3, func(s *situation) {
		for i := range s.Servers {
			d := &s.Servers[i].Disks[0]
			d.State, d.FreeBytes, d.SpareBytes, d.ShortBytes, s.Space.UsableBytes = "full", 49<<30, 0, 1<<30, 0
		}
	}},
	{"the backup has failed", 1, 3, func(s *situation) { s.Backup.Failure = "/mnt/usb: no space left on device" }},
}

// testdata/status.txt has all situations in one file, so that they can be read side by side.
func TestStatusOfCommonSituations(t *testing.T) {
	const golden = "testdata/status.txt"
	var got strings.Builder
	for _, c := range situations {
		s := newSituation(c.machines, c.disks)
		c.change(s)
		master := httptest.NewServer(s)
		masters, err := client.New(client.Config{Masters: []string{master.Listener.Addr().String()}})
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&got, "=== %s\n", c.name)
		if err := new(status).Run(t.Context(), &Env{Client: masters, Out: &got, advice: spelling.Style{CommandLine: true}}); err != nil {
			fmt.Fprintf(&got, "(%v)\n", err)
		}
		fmt.Fprintln(&got)
		_ = masters.Close()
		master.Close()
	}
	if *update {
		if err := os.WriteFile(golden, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(golden); err != nil || got.String() != string(want) {
		t.Errorf("differs from %s, which -update rewrites (%v):\n%s", golden, err, &got)
	}
}
