package importer

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"io"
	"strings"
	"sync"

	"weed/internal/text/plaintext"
	"weed/internal/text/termtext"
)

// The kinds of line. An operator can accept the first two.
const (
	kindDiffers = "differs: " // is missing or different here
	kindFailed  = "failed: "  // the source could not deliver it, and may do so later
	kindChanged = "changed: " // at the source, while the import finished
	kindNote    = "note: "
)

// digest stands for a text in a set, so a report of a million lines takes some 40 MB.
type digest [12]byte

func digestOf(text string) digest {
	sum := sha256.Sum256([]byte(text))
	return digest(sum[:len(digest{})])
}

// Report writes what an operator has to know, one finding in a line. A line is the same in each run while its cause lasts,
// so the report of one run can be accepted in the next. It may be used concurrently.
type Report struct {
	Out io.Writer

	mu                            sync.Mutex
	accepted, written             map[digest]struct{}
	differences, failures, agreed int
	changes                       int
}

// maxLineBytes is more than a finding about the longest key can have.
const maxLineBytes = 64 << 10

// Accept reads an earlier report. Its differences no longer keep the import from finishing. All other lines are ignored.
func (r *Report) Accept(earlier io.Reader) error {
	lines := bufio.NewScanner(plaintext.NewReader(earlier))
	lines.Buffer(nil, maxLineBytes)
	for r.accepted = map[digest]struct{}{}; lines.Scan(); {
		if line := strings.TrimSpace(lines.Text()); strings.HasPrefix(line, kindDiffers) || strings.HasPrefix(line, kindFailed) {
			r.accepted[digestOf(line)] = struct{}{}
		}
	}
	return lines.Err()
}

// Differs reports something that is missing or different here.
func (r *Report) Differs(subject, text string) { r.write(kindDiffers, subject, text) }

// Note reports something that needs no agreement.
func (r *Report) Note(subject, text string) { r.write(kindNote, subject, text) }

func (r *Report) failed(subject, text string) { r.write(kindFailed, subject, text) }

func (r *Report) changed(subject string) {
	r.write(kindChanged, subject, "the source has changed during the comparison")
}

func (r *Report) write(kind, subject, text string) {
	// The source's words must not add a line, or steer the terminal.
	line := strings.TrimSpace(termtext.Escape(strings.NewReplacer("\n", " ", "\r", " ").Replace(kind + subject + ": " + text)))
	id := digestOf(line)
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, repeated := r.written[id]; repeated {
		return
	}
	if r.written == nil {
		r.written = map[digest]struct{}{}
	}
	r.written[id] = struct{}{}
	fmt.Fprintln(r.Out, line)
	_, accepted := r.accepted[id]
	switch {
	case kind == kindNote:
	case accepted:
		r.agreed++
	case kind == kindDiffers:
		r.differences++
	case kind == kindFailed:
		r.failures++
	default:
		r.changes++
	}
}

// Differences returns the number of differences that are not accepted, and of those that are.
func (r *Report) Differences() (open, accepted int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.differences + r.failures, r.agreed
}

// Failures returns how often the source has failed.
func (r *Report) Failures() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failures
}

// obstacle returns ErrNotFinished with advice, or nil.
func (r *Report) obstacle() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.changes > 0:
		return fmt.Errorf("%w: the source is still being written. Stop its writers, and run the command again", ErrNotFinished)
	case r.differences+r.failures > 0:
		return fmt.Errorf("%w: the report has differences (%d). Remove their causes, or save the report in a file, and agree to it with -accept=FILE",
			ErrNotFinished, r.differences+r.failures)
	}
	return nil
}
