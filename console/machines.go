package console

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"weed/internal/cluster/problems"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

var levels = map[problems.Weight]string{"": good, problems.Warning: warning, problems.Error: bad}

// showDisks shows each machine with its disks.
func (v *clusterVisit) showDisks() error {
	v.Title, v.Section, v.Live = "Disks", "Disks", true
	masters, err := v.cfg.Client.ClusterStatus(v.asking)
	if err != nil {
		return err
	}
	o, err := v.overview.get(v.asking)
	if err != nil {
		return err
	}
	for _, f := range problems.ByCause(problems.OfServers(&masters, &o, time.Now()), problems.Servers(&o)) {
		v.Findings = append(v.Findings, bannerOf(v.adviceStyle(&masters), &f))
	}
	v.Findings = firstFindings(v.Findings)
	machines := problems.Machines(&masters, &o)
	for i := range machines {
		v.Machines = append(v.Machines, machinePanel(&machines[i]))
	}
	v.Text = howToAddDisk(machines)
	return nil
}

func machinePanel(m *problems.Machine) panel {
	box := panel{Title: "Machine " + m.Host, State: stateOfMachine(m), Table: plainTable("", "Disk", "State", "Volumes", "Size", "Free", "Server", "Unverified for")}
	box.Table.Heads[2].Class, box.Table.Heads[4].Class = "number", "number"
	for _, d := range m.Disks {
		row := []cell{{Text: cmp.Or(d.Dir, "all of this server")}, {Text: d.State, Class: levels[d.Weight]}, {}, {}, {}, {Text: d.Server}, unverifiedCell(d.Scrub)}
		if d.TotalBytes > 0 {
			copy(row[2:], []cell{number(d.Volumes), size(d.TotalBytes), size(d.FreeBytes)})
		}
		if d.Role == wire.RoleVolume {
			row[5] = serverCell(d.Server)
		} else {
			row[2] = cell{}
		}
		box.Table.Rows = append(box.Table.Rows, row)
	}
	return box
}

func stateOfMachine(m *problems.Machine) cell {
	ok, level := 0, good
	for _, d := range m.Disks {
		if d.Weight == "" {
			ok++
		} else if level != bad {
			level = levels[d.Weight]
		}
	}
	return cell{Text: fmt.Sprintf("%d of %s ok", ok, amount.Of(len(m.Disks), "disk")), Class: level}
}

func hasOwnDisks(machines []problems.Machine) bool {
	return slices.ContainsFunc(machines, func(m problems.Machine) bool { return m.OwnDisks })
}

func howToAddDisk(machines []problems.Machine) string {
	flag := "-dir"
	if hasOwnDisks(machines) {
		flag = "-disks"
	}
	return "# One more disk: mount it, add its directory to " + flag + ", and restart the server. Then spread the data:\nweed disk balance"
}

// machineRow is the row of Servers that stands for the masters and the volume servers of a machine with -disks.
func machineRow(m *problems.Machine, all []wire.ServerOverview) []cell {
	row := []cell{{Text: m.Host, Link: link("disks")}, {Text: "machine"}, stateOfMachine(m), {}, {}, {}, {}}
	var sum wire.ServerOverview
	for i := range all {
		switch s := &all[i]; {
		case s.Machine != m.Name:
		case s.Role == wire.RoleVolume:
			row[3].Text = s.DataCenter + " / " + s.Rack
			sum.Volumes, sum.FreeSlots, sum.Bytes = sum.Volumes+s.Volumes, sum.FreeSlots+s.FreeSlots, sum.Bytes+s.Bytes
		case s.DownSince != 0 && row[2].Class != bad:
			row[2] = cell{Text: "a master is down", Class: bad}
		}
	}
	copy(row[4:], []cell{number(sum.Volumes), number(sum.FreeSlots), size(sum.Bytes)})
	return row
}
