package console

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/shell"
)

const (
	maxJobs        = 32
	maxOutputBytes = 1 << 20
	// outputCut is a warning, because the part that is gone may have had one.
	outputCut = "Warning: only the last 1 MiB of the output is shown.\n…"
	// questionLife bounds the wait for consent: what the question says may not hold for long.
	questionLife = 10 * time.Minute
)

// A job is an action that runs or has run. It goes on when its page is closed.
type job struct {
	id, title, line, back string
	who                   string // sees it, and nobody else
	outcome               string // see outcomes
	begun                 time.Time
	stop                  context.CancelFunc
	yes                   chan struct{}
	ended                 chan struct{}

	mu     sync.Mutex // guards the rest
	output []byte     // its end
	state  jobState
}

type jobState struct {
	Asks, Ended bool
	warns       bool // the command has succeeded, and says that it may not have the effect that was meant
	failure     error
}

func (j *job) Write(p []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.output = append(j.output, p...)
	if len(j.output) > maxOutputBytes {
		j.output = j.output[len(j.output)-maxOutputBytes:]
		copy(j.output, outputCut)
	}
	return len(p), nil
}

func (j *job) set(s jobState) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.state = s
}

func (j *job) get() jobState {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.state
}

// isClean reports whether the job has succeeded without a warning. Only then may an outcome replace its output.
func (s jobState) isClean() bool { return s.Ended && s.failure == nil && !s.warns }

func (s jobState) cell() cell {
	switch {
	case s.failure != nil:
		return cell{Text: s.failure.Error(), Class: bad}
	case s.warns:
		return cell{Text: "The command has run, but read its warning.", Class: warning}
	case s.Ended:
		return cell{Text: "Done.", Class: good}
	case s.Asks:
		return cell{Text: "This needs your confirmation.", Class: warning}
	}
	return cell{Text: "Running.", Class: warning}
}

func (j *job) run(ctx context.Context, cfg shell.Config) {
	defer close(j.ended)
	defer j.stop()
	if cfg.Filer != nil {
		defer func() { _ = cfg.Filer.Close() }()
	}
	cfg.Ask = func(string) (string, error) {
		j.mu.Lock()
		j.state.Asks = !j.state.Ended
		j.mu.Unlock()
		select {
		case <-j.yes:
			return "yes", nil
		case <-ctx.Done():
		case <-time.After(questionLife):
		}
		return "", shell.ErrInterrupted
	}
	err := shell.New(cfg).Run(ctx, j.line)
	if err != nil && j.get().Asks {
		err = &refusal{text: "Stopped. Nothing was changed."}
	} else if err != nil && ctx.Err() != nil {
		err = &refusal{text: "Stopped. The servers finish what they had started."}
	}
	j.set(jobState{Ended: true, failure: err, warns: j.warns()})
}

// warns reports whether a line of the output is a warning of the shell.
func (j *job) warns() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return bytes.HasPrefix(j.output, []byte("Warning: ")) || bytes.Contains(j.output, []byte("\nWarning: "))
}

type jobs struct {
	mu  sync.Mutex
	all []*job
}

// add reports whether the job fits. The oldest job that has ended gives way.
func (js *jobs) add(j *job) bool {
	js.mu.Lock()
	defer js.mu.Unlock()
	if len(js.all) == maxJobs {
		i := slices.IndexFunc(js.all, func(old *job) bool { return old.get().Ended })
		if i < 0 {
			return false
		}
		js.all = slices.Delete(js.all, i, i+1)
	}
	js.all = append(js.all, j)
	return true
}

func (js *jobs) of(who string) []*job {
	js.mu.Lock()
	defer js.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(js.all), func(j *job) bool { return j.who != who })
}

// A jobVisit is a visit to the pages that start, show and answer actions.
type jobVisit struct {
	*visit
	own []*job // that the visitor has started before this visit; nobody sees another user's jobs
}

func inJobs(serve func(*jobVisit) error) func(*visit) error {
	return func(v *visit) error { return serve(&jobVisit{visit: v, own: v.jobs.of(v.Who)}) }
}

func (v *jobVisit) startJob() (err error) {
	a, ok := actions[v.param("do")]
	if !ok {
		return &refusal{fasthttp.StatusBadRequest, "There is no such action."}
	}
	line := a.line(func(name string) string { return strings.Join(v.params(name), ",") }) // checkboxes make a list
	j := &job{id: rand.Text(), title: a.title, line: line, outcome: outcomes[v.param("do")], back: v.back(), who: v.Who, begun: time.Now(),
		yes: make(chan struct{}, 1), ended: make(chan struct{})}
	cfg := v.shellConfig(j)
	if strings.HasPrefix(a.command, "fs.") {
		if cfg.Filer, err = v.openFiler(); err != nil {
			return err
		}
		if err := v.checkFree(cfg.Filer, v.param("name"), v.param("to")); err != nil {
			return errors.Join(err, cfg.Filer.Close())
		}
	} else if a.command == "store.upgrade" {
		if cfg.Filer, err = v.openFiler(); err != nil {
			return err
		}
	}
	var ctx context.Context
	if ctx, j.stop = context.WithCancel(v.ctx); !v.jobs.add(j) {
		j.stop()
		return &refusal{fasthttp.StatusTooManyRequests, "Too many actions are running. Wait, or stop one under Actions."}
	}
	httpx.Concerns(v.http, j.line)
	v.work.Go(func() { j.run(ctx, cfg) })
	return v.goTo(j)
}

// goTo sends the visitor to the page of a job. Most end in a moment, and that page shows the result then.
func (v *jobVisit) goTo(j *job) error {
	select {
	case <-j.ended:
		if j.outcome != "" && j.get().isClean() {
			return v.done(j.back, notice{Text: j.outcome})
		}
	case <-time.After(300 * time.Millisecond):
	}
	return v.redirect(link("action", "id", j.id))
}

func (v *jobVisit) findJob() (*job, error) {
	for _, j := range v.own {
		if j.id == v.param("id") {
			return j, nil
		}
	}
	return nil, &refusal{fasthttp.StatusNotFound, "You have no such action on this master."}
}

func (v *jobVisit) showJob() error {
	j, err := v.findJob()
	if err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	state := j.state
	v.Title, v.Section, v.Live, v.Job = j.title, "Actions", !state.Ended, &state
	result := finding{Level: state.cell().Class, What: state.cell().Text}
	switch output := strings.TrimSpace(string(j.output)); {
	case state.isClean() && j.outcome != "":
		result.What = j.outcome
	case strings.Contains(output, "  "): // a table needs its columns
		v.Text = output
	default:
		result.Then = output
	}
	v.Findings, v.Links = []finding{result}, []cell{{Text: "Back", Link: j.back}}
	return nil
}

func (v *jobVisit) answerJob() error {
	j, err := v.findJob()
	if err != nil {
		return err
	}
	j.mu.Lock()
	if v.param("answer") != "yes" {
		httpx.Concerns(v.http, "stop: "+j.line)
		j.stop()
	} else if j.state.Asks {
		httpx.Concerns(v.http, "yes: "+j.line)
		j.state.Asks = false
		j.yes <- struct{}{}
	}
	j.mu.Unlock()
	return v.goTo(j)
}

func (v *jobVisit) showJobs() error {
	v.Title, v.Section, v.Live = "Your actions", "Actions", true
	var rows [][]cell
	for _, j := range v.own {
		rows = append(rows, []cell{moment(j.begun), {Text: j.line, Link: link("action", "id", j.id)}, j.get().cell()})
	}
	v.tabulate("action", rows, "Started", "Command", "State")
	return nil
}
