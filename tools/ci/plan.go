package main

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
)

// A part is what one command runs: the gate, or a named part of the long run.
type part struct {
	name  string
	about string
	tools string // the make targets that install what the steps need
	steps []*step
}

// A step is one call of make or of go test.
type step struct {
	name string
	// make has the arguments of make. Without them, the step calls go test for exactly its tests.
	make string
	// picks chooses the tests. A pick is a tree ("client/..."), files without their ending ("cmd/shell*"), or a test ("cmd/TestShell").
	picks []string
	// tier limits the picks to the tests of that tier. A long step takes all tiers, because its tag enforces their bounds on real time.
	tier   tier
	race   bool
	seeded bool   // each run draws a new seed
	flags  string // of go test

	tests []test // set by assign
}

// in puts a directory before each word.
func in(dir, words string) (picks []string) {
	for word := range strings.FieldsSeq(words) {
		picks = append(picks, path.Join(dir, word))
	}
	return picks
}

func (t test) matches(pick string) bool {
	if tree, ok := strings.CutSuffix(pick, "..."); ok {
		return strings.HasPrefix(t.file, tree)
	}
	// A malformed pick matches nothing, which assign reports.
	byFile, _ := path.Match(pick+"_test.go", t.file)
	byName, _ := path.Match(pick, path.Join(t.dir, t.name))
	return byFile || byName
}

// needsRace reports whether the race detector has to see a test in some step.
func (t test) needsRace() bool {
	return t.canRace && t.tier != long && !slices.Contains(withoutRace, t.dir)
}

func (s *step) canRun(t test) bool {
	fits := t.tier == s.tier || t.tier == samples && s.tier == integration || s.tier == long && (t.tier == unit || t.tier == integration)
	return fits && (!s.race || t.needsRace())
}

// assign gives each step its tests. It fails if a test is in no step, or if a pick finds no test.
//
// A step leaves out the tests that an earlier step runs in the same way. So a part can pick whole files, although the gate has some of their tests.
func assign(parts []*part, tests []test) error {
	var faults []error
	runs := map[testID][]*step{}
	for _, p := range parts {
		for _, s := range p.steps {
			faults = append(faults, s.take(tests, runs))
		}
	}
	for _, t := range tests {
		if len(runs[t.testID]) == 0 {
			faults = append(faults, fmt.Errorf("%s: %s is neither in the gate nor in a part: add it to tools/ci/parts.go", t.file, t.name))
		} else if t.needsRace() && !slices.ContainsFunc(runs[t.testID], func(s *step) bool { return s.race }) {
			faults = append(faults, fmt.Errorf("%s: no step runs %s with the race detector: add it to tools/ci/parts.go", t.file, t.name))
		}
	}
	return errors.Join(faults...)
}

// take sets the tests of the step, and adds the step to their runs.
func (s *step) take(tests []test, runs map[testID][]*step) error {
	// A make target has options of its own, and a long step checks more than the other tiers do.
	suffices := func(earlier *step) bool {
		return earlier == s || s.make == "" && earlier.race == s.race && (s.tier != long || earlier.tier == long)
	}
	var faults []error
	for _, pick := range s.picks {
		isFound := false
		for _, t := range tests {
			if !s.canRun(t) || !t.matches(pick) {
				continue
			}
			isFound = true
			if !slices.ContainsFunc(runs[t.testID], suffices) {
				s.tests, runs[t.testID] = append(s.tests, t), append(runs[t.testID], s)
			}
		}
		if !isFound {
			faults = append(faults, fmt.Errorf("the step %q finds no test in %s", s.name, pick))
		}
	}
	if len(s.tests) == 0 && s.make == "" {
		faults = append(faults, fmt.Errorf("no test is left for the step %q", s.name))
	}
	return errors.Join(faults...)
}

// command returns the line for a shell that runs some tests of the step. format is "-json" or "-v".
func (s *step) command(tests []test, seed, format string) string {
	if s.make != "" {
		if len(tests) == 0 {
			return "make " + s.make
		}
		return fmt.Sprintf("make %s SEED=%s TESTFLAGS='-count=1 %s'", s.make, seed, format)
	}
	tags, cgo, flags := s.tier, "0", format
	if s.race {
		// The race detector needs C. Its tests need so much CPU that a fourth package would only starve the others.
		cgo, flags = "1", flags+" -race -p=3"
	}
	var dirs, names []string
	for _, t := range tests {
		dirs, names = append(dirs, "./"+t.dir), append(names, t.name)
		if t.tier == samples {
			tags = samples
		}
	}
	slices.Sort(dirs)
	// A build tag only adds tests, so the wanted tests are named. The names of whole packages would be too long for a command.
	if s.tier != unit || len(tests) < len(s.tests) {
		flags += fmt.Sprintf(" -run='^(%s)$'", strings.Join(names, "|"))
	}
	return strings.TrimSpace(fmt.Sprintf("env WEEDTEST_SEED=%s CGO_ENABLED=%s go test -trimpath -vet=off -count=1 -timeout=40m -tags=%s %s %s %s",
		seed, cgo, tags, flags, strings.Join(slices.Compact(dirs), " "), s.flags))
}
