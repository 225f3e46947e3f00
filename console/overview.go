package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/cluster/problems"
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

// An overview answers four questions. The findings of its page and Safety say whether all is well.
type overview struct {
	Safety  []fact
	Notes   []string
	Space   spaceView
	Traffic *trafficView // nil in a store without S3
	Tasks   []task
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
	found, servers := problems.Of(&masters, &o, time.Now()), problems.Servers(&o)
	v.offerCopies(&o)
	v.Findings = nil
	for _, f := range problems.ByCause(found, append(problems.MasterServers(&masters, time.Now()), servers...)) {
		v.Findings = append(v.Findings, bannerOf(v.adviceStyle(&masters), &f))
	}
	v.Findings = firstFindings(v.Findings)
	if len(v.Findings) == 0 {
		v.Findings = []finding{{Level: good, What: "Everything is all right."}}
	}
	margins, notes := v.marginFacts(&masters, &o)
	v.Overview = &overview{
		Safety:  append(margins, backupFact(o.Backup, time.Now())),
		Notes:   notes,
		Space:   spaceViewOf(new(problems.SpaceOf(&o)), v.adviceStyle(&masters)),
		Traffic: v.trafficOf(o.Running(wire.RoleGateway)),
		Tasks:   v.progress.tasksOf(&o),
	}
	if v.Admin && !v.cfg.NoBackupTarget {
		v.Tools = []button{{Text: actions["backup"].title, Name: "backup", Target: link("actions")}}
	}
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

func (v *clusterVisit) marginFacts(masters *client.ClusterStatus, o *wire.Overview) (facts []fact, notes []string) {
	const name = "Machines that may fail"
	volumes, err := v.volumes.get(v.asking)
	stores, storesErr := v.cfg.Client.Stores(v.asking)
	if err != nil || storesErr != nil {
		return []fact{{name, "–", "The leader has not reported the copies."}}, nil
	}
	m := problems.MachineMargin(masters, o, volumes, stores.Stores)
	facts = []fact{{name, number(m.Losses).Text, m.Reason}}
	if o.Survival != nil {
		m = problems.DiskMargin(masters, o, stores.Stores)
		facts = slices.Insert(facts, 0, fact{"Disks that may fail", number(m.Losses).Text, m.Reason})
	}
	return facts, problems.Notes(o, stores.Stores, v.adviceStyle(masters))
}
