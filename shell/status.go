package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/cluster/problems"
	"weed/internal/text/amount"
	"weed/internal/text/spelling"
	"weed/internal/wire"
)

var statusCommands = []Spec{{
	Name: "status", Short: "Show whether all is well, and what to do if it is not.",
	Long:    "It shows the problems, what may fail now, the space, each disk, the background work, the last backup and the mirrors.",
	Example: "status -json", New: func() Command { return new(status) },
}}

// statusPatience bounds each question of status, which must also end while servers hang.
const statusPatience = 10 * time.Second

type status struct {
	noArgs
	output
}

// statusReport is what status prints. Without a leader it has only the state and the problems.
type statusReport struct {
	State    string             `json:"state"` // ok, warning or error
	Problems []problemReport    `json:"problems"`
	Partial  bool               `json:"partial,omitempty"` // see wire.Survival
	Leader   string             `json:"leader"`
	Gateways []string           `json:"gateways,omitempty"`
	Disks    *problems.Margin   `json:"diskMargin,omitempty"` // only if the servers name their machines
	Machines *problems.Margin   `json:"machineMargin,omitempty"`
	Notes    []string           `json:"notes,omitempty"`
	Space    *problems.Space    `json:"space,omitempty"`
	Hardware []problems.Machine `json:"machines,omitempty"`
	Work     []string           `json:"work,omitempty"`
	Backup   *wire.BackupStatus `json:"backup,omitempty"`
	Mirrors  []wire.BucketLink  `json:"mirrors,omitempty"`
}

type problemReport struct {
	Weight      problems.Weight `json:"weight"`
	What        string          `json:"what"`
	Advice      string          `json:"advice,omitempty"`
	Command     string          `json:"command,omitempty"`
	SinceSecond int64           `json:"sinceSecond,omitempty"`
	Effects     []problemReport `json:"effects,omitempty"`
}

func reportOfProblem(p *problems.Problem) problemReport {
	return problemReport{Weight: p.Weight, What: p.What, Advice: spelling.Rewrite(strings.TrimSpace(p.Then)), Command: p.Command, SinceSecond: max(p.Since.Unix(), 0)}
}

// A survey is what the masters say about the store. overview is nil while they have no leader.
type survey struct {
	masters  client.ClusterStatus
	overview *wire.Overview
	problems []problems.Problem
}

func takeSurvey(ctx context.Context, e *Env) (s survey, err error) {
	ctx, cancel := context.WithTimeout(ctx, statusPatience)
	defer cancel()
	if s.masters, err = e.Client.ClusterStatus(ctx); err == nil && s.masters.Leader != "" {
		s.overview = new(wire.Overview)
		*s.overview, err = e.Client.Overview(ctx)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("the masters have not responded within %v: check that their machines and disks work", statusPatience)
	}
	if err == nil {
		s.problems = problems.Of(&s.masters, s.overview, time.Now())
	}
	return s, err
}

func (s *survey) hasFront() bool {
	return len(s.overview.Running(wire.RoleFiler))+len(s.overview.Running(wire.RoleGateway)) > 0
}

// findings returns the problems by their causes, errors first, and the weight of the worst.
func (s *survey) findings() (all []problemReport, worst problems.Weight) {
	servers := problems.MasterServers(&s.masters, time.Now())
	if s.overview != nil {
		servers = append(servers, problems.Servers(s.overview)...)
	}
	all = []problemReport{}
	for _, f := range problems.ByCause(s.problems, servers) {
		r := reportOfProblem(&f.Problem)
		for i := range f.Effects {
			if r.Effects = append(r.Effects, reportOfProblem(&f.Effects[i])); f.Effects[i].Weight == problems.Error {
				r.Weight = problems.Error
			}
		}
		all = append(all, r)
	}
	slices.SortStableFunc(all, func(a, b problemReport) int { return cmp.Compare(a.Weight, b.Weight) }) // "error" is before "warning"
	if len(all) > 0 {
		worst = all[0].Weight
	}
	return all, worst
}

// useFiler finds the filer for a command that also works without one.
func useFiler(ctx context.Context, e *Env) (err error) {
	if e.shell.findFiler != nil {
		e.Filer, err = e.shell.findFiler(ctx)
	}
	if err == nil && e.Filer == nil {
		err = errors.New("this shell has no filer")
	}
	return err
}

// mirrors returns the links of buckets, and adds those of their problems that have not reached the masters yet.
func (s *survey) mirrors(ctx context.Context, e *Env) []wire.BucketLink {
	if !s.hasFront() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, statusPatience)
	defer cancel()
	var sites wire.SiteResult
	err := useFiler(ctx, e)
	if err == nil {
		sites, err = e.Filer.Sites(ctx, wire.SiteOrder{Do: wire.SiteStatus})
	}
	note := func(what, then string) {
		s.problems = append(s.problems, problems.Problem{Weight: problems.Warning, What: what, Then: then, Command: "weed site status"})
	}
	if err != nil && !errors.Is(err, client.ErrNotFound) { // an earlier release has no mirrors
		note("It is not known whether buckets have mirrors, and how far these are behind.", problems.Sentence(explain(err).Error()))
	}
	if troubles := sites.Troubles(); len(troubles) > 0 && !slices.ContainsFunc(s.overview.StoreWarnings, isSiteTrouble) {
		note("The mirroring to another site has "+count(len(troubles), "problem")+".", troubles[0])
	}
	return sites.Buckets
}

func isSiteTrouble(w wire.StoreWarning) bool { return w.Kind == wire.StoreSiteTrouble }

func (c *status) Run(ctx context.Context, e *Env) error {
	s, err := takeSurvey(ctx, e)
	if err != nil {
		return err
	}
	r := statusReport{Leader: s.masters.Leader}
	if o := s.overview; o != nil {
		r.Gateways, r.Space, r.Hardware, r.Backup = o.Running(wire.RoleGateway), new(problems.SpaceOf(o)), problems.Machines(&s.masters, o), &o.Backup
		r.Work, r.Mirrors = workOf(o), s.mirrors(ctx, e)
		r.Partial = o.Survival != nil && o.Survival.Partial
		r.addMargins(ctx, e, &s)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	var worst problems.Weight
	r.Problems, worst = s.findings()
	r.State = cmp.Or(string(worst), "ok")
	if err := c.print(e, &r, r.write); err != nil || worst == "" {
		return err
	}
	return problems.Verdict(worst)
}

func (r *statusReport) addMargins(ctx context.Context, e *Env, s *survey) {
	ctx, cancel := context.WithTimeout(ctx, statusPatience)
	defer cancel()
	var volumes []client.Volume
	stores, err := e.Client.Stores(ctx)
	if err == nil && s.overview.Survival == nil { // otherwise the leader has counted, and the long list is not needed
		volumes, err = listVolumesWithShards(ctx, e)
	}
	if err != nil {
		s.problems = append(s.problems, problems.Problem{Weight: problems.Warning, What: "It is not known what may fail now.", Then: problems.Sentence(explain(err).Error())})
		return
	}
	r.Notes = problems.Notes(s.overview, stores.Stores)
	if r.Machines = new(problems.MachineMargin(&s.masters, s.overview, volumes, stores.Stores)); s.overview.Survival != nil {
		r.Disks = new(problems.DiskMargin(&s.masters, s.overview, stores.Stores))
	}
}

// workOf describes the work in the background.
func workOf(o *wire.Overview) (lines []string) {
	for _, w := range o.Work {
		lines = append(lines, fmt.Sprintf("%s: %s left. %s", problems.WorkName(w.Kind), amount.Bytes(w.LeftBytes), problems.Outlook(w)))
	}
	if o.Changing > 0 {
		lines = append(lines, "The replication of "+count(o.Changing, "volume")+" is being changed.")
	}
	for _, c := range o.Copyings {
		lines = append(lines, fmt.Sprintf("Volume %d: %s", c.Volume, c.Doing))
	}
	return lines
}

// The text of status has to fit on a screen. -json has everything.
const (
	maxShownProblems = 10
	maxShownLines    = 5  // of effects, work and mirrors
	maxShownDisks    = 24 // of a larger store only the disks with a problem are listed
	screenWidth      = 100
)

func (r *statusReport) write(w io.Writer) {
	if len(r.Problems) == 0 && r.Partial {
		fmt.Fprintln(w, "All is well. That may change, because the leader still waits for reports of volume servers.")
	} else if len(r.Problems) == 0 {
		fmt.Fprintln(w, "All is well.")
	}
	writeProblems(w, r.Problems)
	if r.Space == nil {
		return
	}
	fmt.Fprintln(w)
	if len(r.Gateways) > 0 {
		writeFact(w, "S3", strings.Join(r.Gateways, ", "))
	}
	var margins []string
	if r.Disks != nil {
		margins = append(margins, count(r.Disks.Losses, "disk")+". "+r.Disks.Reason)
	}
	if r.Machines != nil {
		margins = append(margins, count(r.Machines.Losses, "machine")+". "+r.Machines.Reason)
	}
	writeFact(w, "May fail", margins...)
	writeFact(w, "Note", r.Notes...)
	writeFact(w, "Space", r.Space.String())
	if len(r.Work) == 0 {
		writeFact(w, "Work", "None in the background.")
	}
	writeFact(w, "Work", r.Work...)
	if r.Backup.Time == 0 {
		writeFact(w, "Backup", "None. To make one: weed backup -all -to=DIRECTORY")
	} else {
		writeFact(w, "Backup", amount.Age(time.Since(time.Unix(r.Backup.Time, 0)))+" ago. To check it: weed backup -verify -to=DIRECTORY")
	}
	writeFact(w, "Mirrors", mirrorLines(r.Mirrors)...)
	fmt.Fprintln(w)
	writeMachines(w, r.Hardware)
}

func writeProblems(w io.Writer, all []problemReport) {
	for i, p := range all[:min(len(all), maxShownProblems)] {
		if i > 0 {
			fmt.Fprintln(w)
		}
		writeWrapped(w, strings.ToUpper(string(p.Weight))+": ", p.What)
		writeWrapped(w, "  ", p.Advice)
		var effects []string
		for _, effect := range p.Effects {
			effects = append(effects, headline(effect.What))
		}
		if len(effects) > 0 {
			writeWrapped(w, "  Effects: ", strings.Join(firstLines(effects), " "))
		}
		if p.Command != "" {
			fmt.Fprintf(w, "  Command: %s\n", p.Command)
		}
	}
	if more := len(all) - maxShownProblems; more > 0 {
		fmt.Fprintf(w, "\n-json also lists the other %s.\n", count(more, "problem"))
	}
}

// headline drops the explanation after a colon. The advice for an effect would contradict the advice for its cause.
func headline(what string) string {
	if first, _, found := strings.Cut(what, ": "); found && strings.Contains(first, " ") {
		return first + "."
	}
	return what
}

// writeWrapped writes a text, if there is one, in lines that fit on a screen.
func writeWrapped(w io.Writer, first, text string) {
	line, gap := first, ""
	for word := range strings.FieldsSeq(text) {
		if gap != "" && len(line)+len(word) >= screenWidth {
			fmt.Fprintln(w, line)
			line, gap = "  ", ""
		}
		line, gap = line+gap+word, " "
	}
	if gap != "" {
		fmt.Fprintln(w, line)
	}
}

func firstLines(lines []string) []string {
	if more := len(lines) - maxShownLines; more > 1 {
		return append(lines[:maxShownLines:maxShownLines], fmt.Sprintf("And %d more.", more))
	}
	return lines
}

func writeFact(w io.Writer, name string, lines ...string) {
	for _, line := range firstLines(lines) {
		fmt.Fprintf(w, "%-9s %s\n", name, line)
		name = ""
	}
}

// mirrorLines begins with the mirror that is furthest behind.
func mirrorLines(links []wire.BucketLink) (lines []string) {
	for _, l := range slices.SortedStableFunc(slices.Values(links), func(a, b wire.BucketLink) int { return cmp.Compare(b.LagSeconds, a.LagSeconds) }) {
		way := "to"
		switch l.Role {
		case "unlinked":
			continue
		case "mirror":
			way = "from"
		}
		lines = append(lines, fmt.Sprintf("%s %s %s: %s, %v behind", l.Bucket, way, l.Site, l.State(), time.Duration(l.LagSeconds)*time.Second))
	}
	return lines
}

func writeMachines(w io.Writer, machines []problems.Machine) {
	disks := 0
	for _, m := range machines {
		disks += len(m.Disks)
	}
	t := newTable("MACHINE", "DISK", "STATE", ">SIZE", ">FREE")
	for _, m := range machines {
		var good problems.Disk
		summed := 0
		for _, d := range m.Disks {
			switch {
			case d.Weight == "" && disks > maxShownDisks:
				summed, good.TotalBytes, good.FreeBytes = summed+1, good.TotalBytes+d.TotalBytes, good.FreeBytes+d.FreeBytes
			case d.TotalBytes == 0:
				t.add(m.Host, cmp.Or(d.Dir, "all of "+d.Server), d.State, "", "")
			default:
				t.add(m.Host, d.Dir, d.State, size(d.TotalBytes), size(d.FreeBytes))
			}
		}
		if summed > 0 {
			t.add(m.Host, count(summed, "disk"), "ok", size(good.TotalBytes), size(good.FreeBytes))
		}
	}
	t.write(w)
}
