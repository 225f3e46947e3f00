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
	"weed/internal/text/termtext"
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
	details bool
}

func (c *status) Flags(f *Flags) {
	f.Switch(&c.details, "details", "Show all problems, with their reasons and their effects, and what takes the space.")
	c.output.Flags(f)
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

	problemWriter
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

func (s *survey) note(kind problems.Kind, f problems.Fields) {
	s.problems = append(s.problems, problems.New(kind, f))
}

func (s *survey) has(kind problems.Kind) bool {
	return slices.ContainsFunc(s.problems, func(p problems.Problem) bool { return p.Kind == kind })
}

func (s *survey) hasFront() bool {
	return len(s.overview.Running(wire.RoleFiler))+len(s.overview.Running(wire.RoleGateway)) > 0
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
	if !s.hasFront() || s.has(problems.RestoreUnfinished) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, statusPatience)
	defer cancel()
	var sites wire.SiteResult
	err := useFiler(ctx, e)
	if err == nil {
		sites, err = e.Filer.Sites(ctx, wire.SiteOrder{Do: wire.SiteStatus})
	}
	// An earlier release has no mirrors. Only administrators may list them, and other callers learn of their problems from the masters.
	if err != nil && !errors.Is(err, client.ErrNotFound) && !errors.Is(err, client.ErrForbidden) {
		s.note(problems.MirrorsUnknown, problems.Fields{"reason": explain(err).Error()})
	}
	if troubles := sites.Troubles(); len(troubles) > 0 && !s.has(problems.MirrorTrouble) {
		s.note(problems.MirrorTrouble, problems.Fields{"subject": troubles[0]})
	}
	return sites.Buckets
}

func (c *status) Run(ctx context.Context, e *Env) error {
	s, err := takeSurvey(ctx, e)
	if err != nil {
		return err
	}
	r := statusReport{Leader: s.masters.Leader, problemWriter: problemWriter{e.advice, c.details}}
	if o := s.overview; o != nil {
		r.Gateways, r.Space, r.Hardware, r.Backup = o.Running(wire.RoleGateway), new(problems.SpaceOf(o)), problems.Machines(&s.masters, o), &o.Backup
		for i := range r.Space.Parts {
			if p := &r.Space.Parts[i]; p.Command != "" {
				p.Command = e.advice.Command(p.Command)
			}
		}
		r.Work, r.Mirrors = problems.WorkLines(o, c.details || c.json), s.mirrors(ctx, e)
		r.Partial = o.Survival != nil && o.Survival.Partial
		r.addMargins(ctx, e, &s)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	var worst problems.Weight
	r.Problems, worst = s.findings(e.advice)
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
		s.note(problems.MarginsUnknown, problems.Fields{"reason": explain(err).Error()})
		return
	}
	r.Notes = problems.Notes(s.overview, stores.Stores, e.advice)
	if r.Machines = new(problems.MachineMargin(&s.masters, s.overview, volumes, stores.Stores)); s.overview.Survival != nil {
		r.Disks = new(problems.DiskMargin(&s.masters, s.overview, stores.Stores))
	}
}

// The text of status has to fit on a screen. -json has everything.
const (
	maxShownProblems = 10
	maxShownLines    = 5  // of work and mirrors
	maxShownDisks    = 24 // of a larger store only the disks with a problem are listed
	screenWidth      = 100
)

func (r *statusReport) write(w io.Writer) {
	if len(r.Problems) == 0 && r.Partial {
		fmt.Fprintln(w, "All is well. That may change, because the leader still waits for reports of volume servers.")
	} else if len(r.Problems) == 0 {
		fmt.Fprintln(w, "All is well.")
	}
	r.writeProblems(w, r.Problems)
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
	if r.details {
		writeFact(w, "Space", r.Space.String())
		r.writeParts(w)
	} else {
		writeFact(w, "Space", r.Space.Brief())
	}
	if len(r.Work) == 0 {
		writeFact(w, "Work", "None in the background.")
	}
	writeFact(w, "Work", r.Work...)
	if r.Backup.Time == 0 {
		writeFact(w, "Backup", "None. To make one: "+r.style.Command("weed backup -all -to=DIRECTORY"))
	} else {
		writeFact(w, "Backup", problems.BackupAge(*r.Backup, time.Now())+". To check it: weed backup -verify -to=DIRECTORY")
	}
	writeFact(w, "Mirrors", mirrorLines(r.Mirrors)...)
	fmt.Fprintln(w)
	writeMachines(w, r.Hardware)
}

// writeParts gives each sentence a line.
func (r *statusReport) writeParts(w io.Writer) {
	for _, p := range r.Space.Parts {
		lines := strings.SplitAfter(p.Returns, ". ")
		if p.Command != "" {
			lines = append(lines, "Sooner: "+p.Command)
		}
		title, bytes := p.Title, amount.Bytes(p.Bytes)
		for _, line := range lines {
			fmt.Fprintln(w, strings.TrimRight(fmt.Sprintf("  %-15s %10s  %s", title, bytes, line), " "))
			title, bytes = "", ""
		}
	}
}

// writeWrapped writes a text, if there is one, in lines that fit on a screen.
func writeWrapped(w io.Writer, first, text string) {
	line, gap := first, ""
	for word := range strings.FieldsSeq(text) {
		if gap != "" && len(line)+len(word) >= screenWidth {
			fmt.Fprintln(w, line)
			line, gap = "  ", ""
		}
		if gap == "" && strings.HasPrefix(word, "Command") { // a server's reason must not pass for the line with the command
			word = "... " + strings.ToLower(word)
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
		fmt.Fprintf(w, "%-9s %s\n", name, termtext.Escape(line)) // it may have text from any report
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
