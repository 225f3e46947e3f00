package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	slowestTests  = 10
	namedFailures = 8
	// stopTime is how long an interrupted command may take to unmount its disks and stop its servers.
	stopTime = 10 * time.Second
)

type timing struct {
	name string
	took time.Duration
}

// A runner runs one part, and prints its times and its failures.
type runner struct {
	out        io.Writer
	log        io.Writer // gets the output of the tests that pass
	seed       string    // of the seeded steps
	hasSamples bool

	steps, tests []timing
	failures     []string
}

// run returns the time of the steps, which leaves out the installation of tools. It goes on after a failed step, so that one run shows all failures.
func (r *runner) run(ctx context.Context, p *part) (took time.Duration, hasPassed bool) {
	if p.tools != "" {
		r.runStep(ctx, p, &step{name: "install the tools", make: p.tools})
	}
	began, hasTools := time.Now(), len(r.failures) == 0
	for _, s := range p.steps {
		if hasTools && ctx.Err() == nil {
			r.runStep(ctx, p, s)
		}
	}
	took = time.Since(began)
	slices.SortFunc(r.tests, func(a, b timing) int { return cmp.Compare(b.took, a.took) })
	r.printTimes(fmt.Sprintf("%s: the slowest of %d tests", p.name, len(r.tests)), r.tests[:min(len(r.tests), slowestTests)])
	r.printTimes(p.name+": the steps", append(r.steps, timing{"all, without the tools", took}))
	if len(r.failures) > 0 {
		fmt.Fprintf(r.out, "\n== %s: FAILED\n%s\n", p.name, strings.Join(r.failures, "\n"))
	}
	return took, len(r.failures) == 0 && ctx.Err() == nil
}

func (r *runner) printTimes(title string, times []timing) {
	if len(times) > 0 {
		fmt.Fprintf(r.out, "\n== %s\n", title)
	}
	for _, t := range times {
		fmt.Fprintf(r.out, "%8v  %s\n", t.took.Round(time.Second), t.name)
	}
}

func (r *runner) runStep(ctx context.Context, p *part, s *step) {
	fmt.Fprintf(r.out, "\n== %s: %s\n", p.name, s.name)
	seed := "1"
	if s.seeded {
		seed = r.seed
		fmt.Fprintf(r.out, "SEED=%s repeats this step\n", seed)
	}
	tests := slices.DeleteFunc(slices.Clone(s.tests), func(t test) bool { return t.tier == samples && !r.hasSamples })
	if left := len(s.tests) - len(tests); left > 0 {
		fmt.Fprintf(r.out, "%d tests are left out, because %s names no directories of SeaweedFS\n", left, samplesVariable)
	}
	began, seen := time.Now(), &events{out: r.out, log: r.log, outcomes: map[testID]*outcome{}}
	err := execute(ctx, s.command(tests, seed, "-json"), seen)
	seen.end()
	r.steps = append(r.steps, timing{s.name, time.Since(began)})
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		r.failures = append(r.failures, fmt.Sprintf("%s: %v", s.name, err))
	}
	var failed, absent []string
	for _, t := range tests {
		o := seen.outcomes[t.testID]
		if o == nil { // go test passes if a build tag or a pattern leaves a test out
			absent = append(absent, fmt.Sprintf("%s in %s did not run", t.name, t.dir))
			continue
		}
		r.tests = append(r.tests, timing{t.name + " in " + t.dir, time.Duration(o.seconds * float64(time.Second))})
		if !o.hasPassed {
			failed = append(failed, fmt.Sprintf("%s in %s did not pass\n    %s\n    To replay: %s",
				t.name, t.dir, strings.Join(o.excerpt, "\n    "), s.command([]test{t}, seed, "-v")))
		}
	}
	failed = append(failed, absent...)
	if len(failed) > namedFailures {
		failed = append(failed[:namedFailures], fmt.Sprintf("and %d more tests", len(failed)-namedFailures))
	}
	r.failures = append(r.failures, failed...)
}

// execute runs a command in a process group of its own, because neither make nor go test passes a signal on to the tests.
func execute(ctx context.Context, command string, out io.Writer) error {
	cmd := exec.CommandContext(ctx, "sh", "-c", "exec "+command)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = out, out, stopTime
	// The group has no terminal, or the kernel would stop a program that uses the terminal.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	if err := cmd.Start(); err != nil {
		return err
	}
	err := cmd.Wait()
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // the group is usually empty
	if errors.Is(err, exec.ErrWaitDelay) {
		return nil // the command has passed, and only a child kept its output open
	}
	return err
}
