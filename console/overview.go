package console

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/disk/roster"
	"weed/internal/wire"
)

const (
	// warnAhead is how long before a disk is full the overview says so.
	warnAhead   = 30 * day
	maxFindings = 60
)

func total(o *wire.Overview) (sum wire.Usage) {
	for _, u := range o.Collections {
		sum = wire.Usage{Volumes: sum.Volumes + u.Volumes, Blobs: sum.Blobs + u.Blobs, Bytes: sum.Bytes + u.Bytes, GarbageBytes: sum.GarbageBytes + u.GarbageBytes}
	}
	return sum
}

// A clusterVisit is a visit to the pages about the state of the cluster: its servers, disks, volumes and collections.
type clusterVisit struct {
	*visit
	name string // of the server, volume or collection, on a page about only one
}

func inCluster(serve func(*clusterVisit) error) func(*visit) error {
	return func(v *visit) error { return serve(&clusterVisit{visit: v, name: v.param("name")}) }
}

func (v *clusterVisit) showOverview() error {
	v.Title, v.Section, v.Live = "Overview", "Overview", true
	masters, err := v.cfg.Client.ClusterStatus(v.asking)
	if v.Findings = masterFindings(&masters); err != nil {
		return err
	}
	if masters.Leader == "" {
		return nil
	}
	o, err := v.overview.get(v.asking)
	if err != nil {
		return err
	}
	servers := slices.Concat(o.Servers, stateServers(&o))
	var up, slots int
	var garbage uint64
	for i := range servers {
		s := &servers[i]
		v.Findings = append(v.Findings, v.history.serverFindings(s, time.Now())...)
		if s.Role == wire.RoleVolume && s.DownSince == 0 {
			up, slots, garbage = up+1, slots+s.FreeSlots, garbage+s.GarbageBytes
		}
	}
	v.Findings = append(v.Findings, volumeFindings(&o, up, slots)...)
	v.showCopies(&o)
	v.Findings = append(v.Findings, storeFindings(&o)...)
	v.Findings = append(v.Findings, exposureFindings(&o)...)
	v.Findings = append(v.Findings, backupFindings(o.Backup, time.Now())...)
	v.Findings = append(v.Findings, v.filerFindings(v.asking)...)
	v.Findings = byCause(v.Findings, append(masterServers(&masters), servers...))
	if more := len(v.Findings) - maxFindings; more > 0 {
		v.Findings = append(v.Findings[:maxFindings], finding{Level: bad, What: fmt.Sprintf("%d more problems are not listed: see Servers and Volumes.", more)})
	}
	if len(v.Findings) == 0 {
		v.Findings = []finding{{Level: good, What: "Everything is all right."}}
	}
	space, bar := capacityFact(&o)
	v.Facts, v.Meter = []fact{space}, bar
	if gateways := o.Running(wire.RoleGateway); len(gateways) > 0 {
		v.Facts = append(v.Facts, bucketFacts(v.sizes.latest())...)
		v.Traffic = trafficCharts(v.traffic.Read(v.asking, v.gateways, gateways))
	}
	v.Facts = append(v.Facts, v.marginFacts(&masters, &o)...)
	v.Cluster = []fact{
		{"Masters", number(len(masters.Members)).Text, "Leader: " + masters.Leader},
		{"Volume servers", number(up).Text, several(total(&o).Volumes, "volume")},
		{"Free slots", number(slots).Text, "A slot holds one copy of a volume."},
		{"Garbage in all copies", size(garbage).Text, fmt.Sprintf("%s is due for a vacuum, which starts at %.0f%% of a volume.",
			size(o.DueBytes).Text, 100*o.GarbageThreshold)},
	}
	v.showBackup(o.Backup, time.Now())
	v.drawHistory(subject{}, total(&o))
	var rows [][]cell
	for _, c := range o.Copyings {
		rows = append(rows, []cell{volumeCell(c.Volume), {Text: c.Doing}})
	}
	if rows != nil {
		v.tabulate("transfer", rows, "Volume", "Progress")
	}
	if v.Admin {
		v.Tools = []button{{Text: actions["backup"].title, Name: "backup", Target: link("actions")}}
	}
	v.offer("vacuum")
	v.offer("balance")
	return nil
}

func masterFindings(s *client.ClusterStatus) (all []finding) {
	if s.Leader == "" {
		f := finding{Level: bad, What: "The masters have no leader.", Then: "Nothing new can be stored until a majority of the masters is up."}
		if slices.ContainsFunc(s.Members, func(m client.Member) bool { return m.Machine != "" }) {
			f.Then += " If their disks are lost, bring those back. Empty disks do not help: see weed help recover."
		}
		all = append(all, f)
	}
	for _, m := range s.Members {
		if m.MissingSeconds > 0 {
			all = append(all, finding{Level: bad, What: "The master " + m.Address + " does not respond.", Then: "It catches up when it is back.",
				Since: moment(time.Now().Add(-time.Duration(m.MissingSeconds) * time.Second)).Text})
		}
	}
	for _, advice := range s.Advice {
		all = append(all, finding{Level: warning, What: sentence(advice)})
	}
	return all
}

func (h *history) serverFindings(s *wire.ServerOverview, now time.Time) (all []finding) {
	links := []cell{serverCell(s.Address)}
	if s.DownSince != 0 {
		f := finding{Level: bad, What: "The " + s.Role + " " + s.Address + " is down.", Since: moment(time.Unix(s.DownSince, 0)).Text,
			Then: "It holds no blobs, and is forgotten after an hour.", Links: links}
		if !s.Empty {
			f.Then = "Start it again with its directories, and it catches up by itself."
		}
		if !s.Empty && s.Volumes > 0 { // volumes that have gone on without the server are not counted
			f.Then = "It has at least " + several(s.Volumes, "volume") + ". " + f.Then
		}
		all = append(all, f)
	}
	for _, d := range s.Disks {
		disk := "The disk of " + d.Dir + " on " + s.Address
		note := func(level, what, then string) {
			all = append(all, finding{Level: level, What: disk + what, Then: then, Links: links})
		}
		if d.IsBroken() {
			all = append(all, diskFinding(s.Address, &d))
			continue
		}
		if d.OldState {
			note(warning, " has an earlier state of the server, which is not in use.", "The buckets, files and keys of that state are not served. To use it again, stop "+
				"the server, and put its files in the place of the new ones. Otherwise delete them: "+strings.Join(roster.StateNames, ", ")+".")
		}
		if d.Warning != "" {
			note(warning, " may not be mounted.", sentence(d.Warning))
		}
		if d.Damaged > 0 {
			note(bad, " has damage in "+several(d.Damaged, "volume")+".", "No other copy could repair it. The shell command volume.fsck lists the blobs.")
		}
		switch at, fills := h.fullAt(s.Address, d, now); {
		case d.Stuck != "":
			note(warning, " can't be drained.", sentence(d.Stuck))
		case d.Use != "":
		case d.IsFull():
			all = append(all, fullFinding(s.Address, &d))
		case fills && at.Sub(now) < warnAhead:
			note(warning, " will be full on "+at.Format(time.DateOnly)+".", size(d.SpareBytes).Text+" are left. After that, new blobs go to other disks.")
		}
	}
	return all
}

func volumeFindings(o *wire.Overview, servers, slots int) (all []finding) {
	if o.Awaits != "" {
		all = append(all, finding{Level: bad, What: "The masters wait for volume servers.", Then: sentence(o.Awaits)})
	}
	for _, t := range o.Troubles {
		f := finding{Level: bad, What: "Degraded: " + several(t.Volumes, "volume") + ".", Since: moment(time.Unix(t.Since, 0)).Text,
			Then: "Reason: " + t.Reason + ". " + sentence(t.Outlook), lacksCopies: strings.Contains(t.Reason, "volume.replicate") || strings.Contains(t.Reason, "shard")}
		for _, id := range t.First {
			f.Links = append(f.Links, cell{Text: fmt.Sprint("volume ", id), Link: volumeCell(id).Link})
		}
		all = append(all, f)
	}
	if o.Settling && len(o.Troubles) == 0 && len(causesOf(o.Servers)) == 0 {
		all = append(all, finding{Level: warning, What: "Some volumes lack a copy, or a copy is catching up.", Then: "That usually ends within seconds. Do not stop a server meanwhile."})
	}
	if o.Orphans > 0 {
		all = append(all, finding{Level: warning, What: "Old copies take up space: " + several(o.Orphans, "orphan replica") + ".",
			Then: "They may hold the bytes of deleted objects. The shell command volume.reclaim removes them."})
	}
	add := []cell{{Text: "Add a server", Link: link("servers")}}
	if servers == 0 {
		all = append(all, finding{Level: bad, What: "No volume server is running.", Links: add})
	} else if slots == 0 {
		all = append(all, finding{Level: warning, What: "No slot is free.", Then: "No new volume can be created when the others are full. Raise -max of a volume server.", Links: add})
	}
	return all
}

// sentence makes one of a server's message.
func sentence(text string) string {
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + strings.TrimSuffix(text[1:], ".") + "."
}
