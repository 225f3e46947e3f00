package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
)

// maxOutputBytes bounds the output that is held back for a running test. More output is printed at once.
const maxOutputBytes = 4 << 20

// excerptLines is how much of a failed test's output is repeated at the end. The logs of its servers would bury its message.
const excerptLines = 8

// event is a line of "go test -json".
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// An outcome is what became of a top-level test.
type outcome struct {
	hasPassed bool
	// seconds is the longest time of the test and its subtests, because go test leaves parallel subtests out of their parent's time.
	seconds float64
	output  bytes.Buffer
	excerpt []string
}

// events receives the output of a step. It prints what go test prints without -v, and keeps the outcomes.
type events struct {
	out      io.Writer
	log      io.Writer // gets the output of the tests that pass
	outcomes map[testID]*outcome
	line     []byte
}

// Write implements io.Writer.
func (e *events) Write(p []byte) (int, error) {
	for piece := range bytes.Lines(p) {
		if e.line = append(e.line, piece...); piece[len(piece)-1] == '\n' || len(e.line) > maxOutputBytes {
			e.endLine()
		}
	}
	return len(p), nil
}

func (e *events) endLine() {
	var ev event
	switch err := json.Unmarshal(e.line, &ev); {
	case err != nil || ev.Action == "":
		fmt.Fprintf(e.out, "%s", e.line)
	case ev.Test != "":
		e.record(ev)
	case ev.Output != "PASS\n" && !strings.HasSuffix(ev.Output, "[no test files]\n"):
		fmt.Fprint(e.out, ev.Output)
	}
	e.line = e.line[:0]
}

func (e *events) record(ev event) {
	_, dir, _ := strings.Cut(ev.Package, "/")
	name, _, isSubtest := strings.Cut(ev.Test, "/")
	o := e.outcomes[testID{dir, name}]
	if o == nil {
		o = new(outcome)
		e.outcomes[testID{dir, name}] = o
	}
	o.seconds = max(o.seconds, ev.Elapsed)
	if text := strings.TrimSpace(ev.Output); text != "" && !strings.HasPrefix(text, "=== ") {
		o.output.WriteString(ev.Output)
		if len(o.excerpt) < excerptLines && !strings.HasPrefix(text, "--- PASS") {
			o.excerpt = append(o.excerpt, fmt.Sprintf("%.400s", text))
		}
	}
	switch {
	case !isSubtest && (ev.Action == "pass" || ev.Action == "skip"): // internal/arch limits which tests may skip
		o.hasPassed = true
		o.flush(e.log)
	case !isSubtest && ev.Action == "fail", o.output.Len() > maxOutputBytes:
		o.flush(e.out)
	}
}

func (o *outcome) flush(to io.Writer) {
	fmt.Fprint(to, &o.output)
	o.output = bytes.Buffer{}
}

// end prints what was held back. A test that panics or times out has no last event.
func (e *events) end() {
	e.endLine()
	for _, o := range e.outcomes {
		o.flush(e.out)
	}
}
