package console

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/cluster/problems"
	"weed/internal/http/httpx"
	"weed/internal/wire"
)

const roleMaster = wire.RoleMaster

func serverCell(address string) cell {
	return cell{Text: address, Link: link("server", "name", address)}
}

func stateOf(s *wire.ServerOverview, leader string) cell {
	switch {
	case s.Slow:
		return cell{Text: "slow", Class: warning}
	case s.DownSince != 0:
		return cell{Text: "down", Class: bad}
	case slices.ContainsFunc(s.Disks, func(d wire.Disk) bool { return d.IsBroken() }):
		return cell{Text: "has a bad disk", Class: bad}
	case s.Draining:
		return cell{Text: "draining", Class: warning}
	case s.Address == leader:
		return cell{Text: "leader", Class: good}
	}
	return cell{Text: "up", Class: good}
}

// servers returns those of all roles.
func (v *clusterVisit) servers() (all []wire.ServerOverview, machines []problems.Machine, leader string, err error) {
	masters, err := v.cfg.Client.ClusterStatus(v.asking)
	if err != nil {
		return nil, nil, "", err
	}
	o, err := v.overview.get(v.asking)
	return append(problems.MasterServers(&masters, time.Now()), o.Servers...), problems.Machines(&masters, &o), masters.Leader, err
}

func (v *clusterVisit) showServers() error {
	v.Title, v.Section, v.Live = "Servers", "Servers", true
	all, machines, leader, err := v.servers()
	var rows [][]cell
	joined := map[string]bool{} // the machines with -disks, whose processes are shown only on request
	for i := range machines {
		if m := &machines[i]; m.OwnDisks && v.param("processes") == "" {
			rows, joined[m.Name] = append(rows, machineRow(m, all)), true
		}
	}
	for i := range all {
		s := &all[i]
		if joined[s.Machine] {
			continue
		}
		row := []cell{serverCell(s.Address), {Text: s.Role}, stateOf(s, leader), {}, {}, {}, {}}
		if s.Role == wire.RoleVolume {
			copy(row[3:], []cell{{Text: s.DataCenter + " / " + s.Rack}, number(s.Volumes)})
			if s.DownSince == 0 {
				row[5], row[6] = number(s.FreeSlots), size(s.Bytes)
			}
		}
		rows = append(rows, row)
	}
	v.tabulate("server", rows, "Address", "Role", "State", "Rack", "Volumes", "Free slots", "Size of volumes")
	if len(joined) > 0 {
		v.Links = []cell{{Text: "Show each process", Link: link("servers", "processes", "all")}}
	}
	if v.Text = howToAdd(all, v.cfg.Guard); hasOwnDisks(machines) {
		v.Text = howToAddDisk(machines)
	}
	v.offerUpgrades()
	v.offer("balance")
	return err
}

// howToAdd returns the command for one more volume server, on a port that none has.
func howToAdd(all []wire.ServerOverview, g *httpx.Guard) string {
	var masters []string
	taken := map[string]bool{}
	for i := range all {
		_, port, _ := net.SplitHostPort(all[i].Address)
		if taken[port] = true; all[i].Role == roleMaster {
			masters = append(masters, all[i].Address)
		}
	}
	port := 8081
	for taken[fmt.Sprint(port)] {
		port++
	}
	text := fmt.Sprintf("# One more volume server. On another machine add -ip with its address, and -pulseSeconds if the others have it.\nweed volume -dir=./volumes-%d -port=%[1]d -master=%s",
		port, strings.Join(masters, ","))
	if g.Peers() != nil {
		text += " -secretFile=FILE"
	}
	if g.ReadTokens {
		text += " -readTokens"
	}
	if g.TLS != nil {
		text += " -tls.cert=FILE -tls.key=FILE"
	}
	return text
}

func (v *clusterVisit) showServer() error {
	v.Title, v.Section, v.Live = v.name, "Servers", true
	all, _, leader, err := v.servers()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(s wire.ServerOverview) bool { return s.Address == v.name })
	if i < 0 {
		return &refusal{fasthttp.StatusNotFound, "There is no such server."}
	}
	s := &all[i]
	v.Facts = []fact{{"Role", s.Role, ""}, {"State", stateOf(s, leader).Text, ""}}
	if s.Role == roleMaster {
		v.offer("lead", "name", v.name)
		return nil
	}
	if err := v.showProblemsOf(s.Address); err != nil {
		return err
	}
	if filers, _ := v.filers(v.asking); slices.Contains(filers, v.name) {
		v.Links = []cell{{Text: "Browse its files", Link: link("files", "filer", v.name)}}
	}
	if s.Role != wire.RoleVolume {
		return nil
	}
	v.Facts = append(v.Facts, fact{"Rack", s.Rack, "In " + s.DataCenter + "."})
	v.offer("drain", "name", v.name)
	v.offer("undrain", "name", v.name)
	if s.DownSince != 0 { // its figures are unknown, and zeros would look like lost data
		return nil
	}
	v.Facts = append(v.Facts, fact{"Free slots", number(s.FreeSlots).Text, ""})
	for _, d := range s.Disks {
		f := fact{Name: "Free space in " + d.Dir, Value: size(d.SpareBytes).Text}
		if d.IsBroken() || d.Use != "" {
			f = fact{Name: "Disk of " + d.Dir, Value: cmp.Or(d.Use, d.State), Note: problems.Sentence(d.Reason)}
		} else if d.FullAtSecond != 0 {
			f.Note = "Full on " + time.Unix(d.FullAtSecond, 0).UTC().Format(time.DateOnly) + "."
		}
		v.Facts = append(v.Facts, f)
	}
	v.drawHistory(subject{"server", v.name}, s.Usage)
	return v.listVolumes(func(vol *client.Volume) bool {
		return slices.ContainsFunc(vol.Copies, func(c client.VolumeCopy) bool { return c.Server == v.name }) ||
			slices.ContainsFunc(vol.Shards(), func(s client.ErasureShard) bool { return s.Server == v.name })
	})
}

// showProblemsOf shows the problems of one server and its disks.
func (v *clusterVisit) showProblemsOf(server string) error {
	masters, err := v.cfg.Client.ClusterStatus(v.asking)
	if err != nil {
		return err
	}
	o, err := v.overview.get(v.asking)
	own := slices.DeleteFunc(problems.OfServers(&masters, &o, time.Now()), func(p problems.Problem) bool { return p.Server != server })
	v.Findings = findingsOf(v.adviceStyle(&masters), own...)
	return err
}
