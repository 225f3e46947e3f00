package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/cluster/problems"
	"weed/internal/text/amount"
	"weed/internal/text/spelling"
	"weed/internal/wire"
)

const maxFindings = 60

// firstFindings shortens a long list, and says so.
func firstFindings(all []finding) []finding {
	if more := len(all) - maxFindings; more > 0 {
		return append(all[:maxFindings], finding{Level: bad, What: fmt.Sprintf("%d more problems are not listed: see Servers and Volumes.", more)})
	}
	return all
}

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
	if v.Findings = findingsOf(v.adviceStyle(&masters), problems.Of(&masters, nil, time.Now())...); err != nil || masters.Leader == "" {
		return err
	}
	o, err := v.overview.get(v.asking)
	if err != nil {
		return err
	}
	found := problems.Of(&masters, &o, time.Now())
	servers := problems.Servers(&o)
	var up, slots int
	var garbage uint64
	for i := range servers {
		s := &servers[i]
		if s.Role == wire.RoleVolume && s.DownSince == 0 {
			up, slots, garbage = up+1, slots+s.FreeSlots, garbage+s.GarbageBytes
		}
	}
	v.offerCopies(&o)
	v.Findings = nil
	for _, f := range problems.ByCause(found, append(problems.MasterServers(&masters, time.Now()), servers...)) {
		v.Findings = append(v.Findings, bannerOf(v.adviceStyle(&masters), &f))
	}
	v.Findings = firstFindings(v.Findings)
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
		{"Volume servers", number(up).Text, amount.Of(total(&o).Volumes, "volume")},
		{"Free slots", number(slots).Text, "A slot holds one copy of a volume."},
		{"Garbage in all copies", size(garbage).Text, fmt.Sprintf("%s is due for a vacuum, which starts at %.0f%% of a volume.",
			size(o.DueBytes).Text, 100*o.GarbageThreshold)},
	}
	v.Cluster = append(v.Cluster, workFacts(&o)...)
	v.showBackup(o.Backup, time.Now())
	v.drawHistory(subject{}, total(&o))
	var rows [][]cell
	for _, c := range o.Copyings {
		rows = append(rows, []cell{volumeCell(c.Volume), {Text: c.Doing}})
	}
	if rows != nil {
		v.tabulate("transfer", rows, "Volume", "Progress")
	}
	if v.Admin && !v.cfg.NoBackupTarget {
		v.Tools = []button{{Text: actions["backup"].title, Name: "backup", Target: link("actions")}}
	}
	v.offer("vacuum")
	v.offer("balance")
	return nil
}

// adviceStyle is for a reader at a terminal of a machine of the store. The console does not know where the secret is stored.
func (v *clusterVisit) adviceStyle(masters *client.ClusterStatus) spelling.Style {
	style := spelling.Style{CommandLine: true, ToolFlags: "-master=" + spelling.Quote(masters.Leader)}
	if v.cfg.Guard.Peers() != nil {
		style.ToolFlags += " -secretFile=FILE"
	}
	return style
}

// findingsOf returns problems as the pages show them.
func findingsOf(style spelling.Style, all ...problems.Problem) (shown []finding) {
	for _, p := range all {
		f := finding{Level: levels[p.Weight], What: p.What, Command: style.Command(p.Command), Then: p.Advice(), Folded: true}
		if !p.Since.IsZero() {
			f.Since = moment(p.Since).Text
		}
		if p.Server != "" {
			f.Links = append(f.Links, serverCell(p.Server))
		}
		for _, id := range p.Volumes {
			f.Links = append(f.Links, cell{Text: fmt.Sprint("volume ", id), Link: volumeCell(id).Link})
		}
		if p.NeedsServer {
			f.Links = append(f.Links, cell{Text: "Add a server", Link: link("servers")})
		}
		shown = append(shown, f)
	}
	return shown
}

const maxBannerLinks = 12

// bannerOf shows a cause, with its effects among the details. No text is dropped.
func bannerOf(style spelling.Style, cause *problems.Finding) finding {
	banner := findingsOf(style, cause.Problem)[0]
	for _, f := range findingsOf(style, cause.Effects...) {
		if f.Command != "" {
			f.Then += " Command: " + f.Command + "."
		}
		for _, text := range []string{f.What, f.Then} {
			if !strings.Contains(banner.Then, text) {
				banner.Then = strings.TrimSpace(banner.Then + " " + text)
			}
		}
		banner.Since = cmp.Or(banner.Since, f.Since)
		for _, l := range f.Links {
			if len(banner.Links) < maxBannerLinks && !slices.ContainsFunc(banner.Links, func(had cell) bool { return had.Link == l.Link }) {
				banner.Links = append(banner.Links, l)
			}
		}
	}
	return banner
}

func (v *clusterVisit) marginFacts(masters *client.ClusterStatus, o *wire.Overview) []fact {
	const name = "Machines that may fail"
	volumes, err := v.volumes.get(v.asking)
	stores, storesErr := v.cfg.Client.Stores(v.asking)
	if err != nil || storesErr != nil {
		return []fact{{name, "–", "The leader has not reported the copies."}}
	}
	m := problems.MachineMargin(masters, o, volumes, stores.Stores)
	facts := []fact{{name, number(m.Losses).Text, m.Reason}}
	if o.Survival != nil {
		m = problems.DiskMargin(masters, o, stores.Stores)
		facts = slices.Insert(facts, 0, fact{"Disks that may fail", number(m.Losses).Text, m.Reason})
	}
	facts[0].Note = strings.Join(append([]string{facts[0].Note}, problems.Notes(o, stores.Stores, v.adviceStyle(masters))...), " ")
	return facts
}
