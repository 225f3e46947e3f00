//go:build integration && linux

package life

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weed/internal/cluster/problems"
)

// report runs a command with -json. Its exit code is no error, because status and check fail whenever they find something.
func (s *store) report(into any, args ...string) error {
	out, err := s.tool(args...)
	for line := range strings.Lines(out) {
		if json.Unmarshal([]byte(line), into) == nil {
			return nil
		}
	}
	return errors.Join(fmt.Errorf("weed %s has printed no JSON", args[0]), err)
}

type problem struct {
	Kind                       problems.Kind
	What, Advice, Command, Dir string
	Effects                    []problem
}

func (p problem) String() string {
	return fmt.Sprint(p.Kind, ": ", p.What, " ", p.Advice, " ", p.Effects)
}

// isAccepted reports whether the operator lives with a problem. The disks are small, a single machine stays open, and flags outlast
// the command that changes their number. Leaked pieces are too young for a fix.
func (p problem) isAccepted() bool {
	return p.Kind == problems.DiskFills || p.Kind == problems.LossStopsWrites || p.Kind == problems.Exposed || p.Kind == problems.SurviveFlag ||
		p.Kind == problems.PiecesLeaked
}

// status is what weed status -json prints, without the accepted problems.
type status struct {
	State                     string
	Problems                  []problem
	DiskMargin, MachineMargin *problems.Margin
	Space                     problems.Space
}

func (s *store) status() (now status, err error) {
	err = s.report(&now, "status", "-json", s.masterFlag())
	// Output that this test no longer understands must not pass for a healthy store.
	if err == nil && (now.State == "ok") != (len(now.Problems) == 0) {
		err = fmt.Errorf("weed status has the state %q, and %d problems", now.State, len(now.Problems))
	}
	now.Problems = slices.DeleteFunc(now.Problems, problem.isAccepted)
	return now, err
}

func (s status) err() error {
	if len(s.Problems) > 0 {
		return fmt.Errorf("weed status says: %v", s.Problems)
	}
	return nil
}

func (s *store) checkGreen() error {
	now, err := s.status()
	return errors.Join(err, now.err())
}

// awaitMargin returns as soon as weed status allows a loss. The story then takes a disk or a machine.
func (l *life) awaitMargin(args []string) {
	losses := map[bool]int{false: 1, true: 2}[slices.Contains(args, "2")]
	l.await("weed status allows a loss", 2*patience, func() error {
		now, err := l.attend()
		margin := now.DiskMargin
		if margin == nil || slices.Contains(args, "machines") { // with -dir, a machine has one disk
			margin = now.MachineMargin
		}
		if margin == nil || margin.Losses < losses {
			return errors.Join(err, fmt.Errorf("the margin is %+v", margin), now.err())
		}
		return err
	})
}

// adviceDelay is how long the operator leaves a problem to the store.
const adviceDelay = 10 * time.Second

// attend reads the status, and runs each command that it has printed for adviceDelay.
func (l *life) attend() (status, error) {
	l.restartEnded()
	now, err := l.home.status()
	before := l.advised
	l.advised = map[string]time.Time{}
	for _, p := range now.Problems {
		if _, isDone := l.advised[p.Command]; isDone || !l.mayFollow(p) {
			continue
		}
		since, isKnown := before[p.Command]
		if isKnown && time.Since(since) < adviceDelay {
			l.advised[p.Command] = since
			continue
		}
		if isKnown {
			_ = l.follow(p.Command) // the next status shows whether it has helped
		}
		l.advised[p.Command] = time.Now()
	}
	return now, err
}

// mayFollow leaves out the commands that take a disk out of the store. A disk that works again has to return by itself.
// The operator confirms no wrong clock either.
func (l *life) mayFollow(p problem) bool {
	if strings.HasPrefix(p.Command, "weed disk ") && p.Dir != "" {
		return slices.ContainsFunc(l.home.disks(), func(d *disk) bool { return d.Dir == p.Dir && d.isNew })
	}
	return p.Command != "" && p.Kind != problems.ClockJumped && !strings.HasPrefix(p.Command, "weed help")
}

// follow pastes a command into a shell. If the command wants consent, the operator gives it.
func (l *life) follow(command string) error {
	paste := func(more string) (string, error) {
		return l.home.run("/bin/sh", "-c", `exec "$0"`+strings.TrimPrefix(command, "weed")+more, l.toolBinary)
	}
	out, err := paste("")
	if err != nil && strings.Contains(out, "-yes") {
		out, err = paste(" -yes")
	}
	l.t.Logf("the operator has run %s: %.200s", command, strings.Join(strings.Fields(out), " "))
	return err
}

// followFor waits until weed status prints a certain command for a disk, and repeats that command until it succeeds.
func (l *life) followFor(dir, beginning string) {
	var command string
	l.await("weed status advises "+beginning, patience, func() error {
		now, err := l.home.status()
		for _, p := range now.Problems {
			if command = p.Command; p.Dir == dir && strings.HasPrefix(command, beginning) {
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("it says: %v", now.Problems))
	})
	l.await(command, 2*patience, func() error { return l.follow(command) })
}
