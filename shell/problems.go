package shell

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"weed/internal/cluster/problems"
	"weed/internal/text/spelling"
)

// problemReport is a problem as status and check print it.
type problemReport struct {
	Weight      problems.Weight `json:"weight"`
	What        string          `json:"what"`
	Advice      string          `json:"advice,omitempty"`
	Command     string          `json:"command,omitempty"`
	Kind        problems.Kind   `json:"kind"`
	Server      string          `json:"server,omitempty"`
	Dir         string          `json:"dir,omitempty"`
	SinceSecond int64           `json:"sinceSecond,omitempty"`
	Effects     []problemReport `json:"effects,omitempty"`

	brief string // the beginning of Advice
}

func reportOfProblem(p *problems.Problem, style spelling.Style) problemReport {
	return problemReport{Kind: p.Kind, Weight: p.Weight, What: p.What, Advice: p.Advice(), brief: p.Then, Command: style.Command(p.Command),
		Server: p.Server, Dir: p.Dir, SinceSecond: max(p.Since.Unix(), 0)}
}

// findings returns the problems by their causes, the gravest first, and the weight of that first problem.
func (s *survey) findings(style spelling.Style) (all []problemReport, worst problems.Weight) {
	servers := problems.MasterServers(&s.masters, time.Now())
	if s.overview != nil {
		servers = append(servers, problems.Servers(s.overview)...)
	}
	all = []problemReport{}
	for _, f := range problems.ByCause(s.problems, servers) {
		r := reportOfProblem(&f.Problem, style)
		for i := range f.Effects {
			r.Effects = append(r.Effects, reportOfProblem(&f.Effects[i], style))
		}
		all, worst = append(all, r), cmp.Or(worst, r.Weight)
	}
	return all, worst
}

// A problemWriter writes each problem in three lines: what is wrong, what to do, and the command.
type problemWriter struct {
	style   spelling.Style
	details bool // also the reasons and the effects
}

func (pw problemWriter) writeProblems(w io.Writer, all []problemReport) {
	shown, hasMore := all, false
	if !pw.details {
		shown = all[:min(len(all), maxShownProblems)]
	}
	for i, p := range shown {
		if i > 0 {
			fmt.Fprintln(w)
		}
		writeWrapped(w, strings.ToUpper(string(p.Weight))+": ", p.What)
		if pw.details {
			pw.writeAdvice(w, p.Advice)
			for _, effect := range p.Effects { // without their advice, which would contradict the advice for their cause
				writeWrapped(w, "  Effect: ", effect.What)
			}
		} else {
			pw.writeAdvice(w, p.brief)
			hasMore = hasMore || len(p.Advice) > len(p.brief) || len(p.Effects) > 0
		}
		if p.Command != "" {
			fmt.Fprintf(w, "  Command: %s\n", p.Command)
		}
	}
	if more, command := len(all)-len(shown), pw.style.Command("weed status -details"); more > 0 {
		fmt.Fprintf(w, "\nFor the other %s: %s\n", count(more, "problem"), command)
	} else if hasMore {
		fmt.Fprintf(w, "\nFor the details: %s\n", command)
	}
}

func (pw problemWriter) writeAdvice(w io.Writer, advice string) {
	if writeWrapped(w, "  ", advice); pw.style.CommandLine {
		writeWrapped(w, "  ", spelling.Hint(advice, nil))
	}
}
