package cli

import (
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/golang/glog"
	"golang.org/x/sys/unix"

	"weed/internal/text/termtext"
)

const (
	progressOnTerminal = 200 * time.Millisecond
	progressInLog      = 10 * time.Second
)

// Progress tells how far long work is: on a terminal by a line that is written over again and again, elsewhere with
// -v=1 by a line in the log now and then, else not at all.
type Progress struct {
	w        io.Writer
	terminal bool
	what     string
	began    time.Time
	told     time.Time
	shown    bool
}

// NewProgress begins. The line goes to w, which is stderr.
func NewProgress(w io.Writer, what string) *Progress {
	now, w := time.Now(), termtext.Raw(w) // the line steers the terminal itself
	return &Progress{w: w, terminal: isTerminal(w), what: termtext.Escape(what), began: now, told: now}
}

// isTerminal reports whether what is written there is seen by a person as it comes.
func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	return err == nil
}

// At tells that done bytes of total are done. A negative total is unknown.
func (p *Progress) At(done, total int64) {
	now := time.Now()
	switch since := now.Sub(p.told); {
	case p.terminal && since >= progressOnTerminal:
		fmt.Fprintf(p.w, "\r\x1b[K%s", p.line(done, total, now))
		p.shown = true
	case !p.terminal && since >= progressInLog && bool(glog.V(1)):
		NewLogger().Info(p.line(done, total, now))
	default:
		return
	}
	p.told = now
}

func (p *Progress) line(done, total int64, now time.Time) string {
	share, rate := 100.0, float64(done)/max(now.Sub(p.began).Seconds(), 1e-3)
	if total < 0 {
		return fmt.Sprintf("%s: %d MB, %.0f MB/s", p.what, done>>20, rate/(1<<20))
	}
	if total > 0 {
		share = float64(done) / float64(total) * 100
	}
	return fmt.Sprintf("%s: %.1f%% of %d MB, %.0f MB/s", p.what, share, total>>20, rate/(1<<20))
}

// End takes the line away.
func (p *Progress) End() {
	if p.shown {
		fmt.Fprint(p.w, "\r\x1b[K")
	}
}

// Steps is a Progress for work that has several steps.
type Steps struct {
	W       io.Writer
	mu      sync.Mutex // one worker may end the line for a warning while another worker reports
	current *Progress
}

// At tells how far a step is.
func (s *Steps) At(step string, done, total int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current == nil || s.current.what != step {
		s.end()
		s.current = NewProgress(s.W, step)
	}
	s.current.At(done, total)
}

// End takes the line away. More steps may follow.
func (s *Steps) End() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end()
}

func (s *Steps) end() {
	if s.current != nil {
		s.current.End()
	}
}
