//go:build integration && linux

package life

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weed/internal/task/pause"
)

// The marks begin the files of the step "rot". They differ in one bit.
const soundMark, rottenMark = "nobody reads this file: 0", "nobody reads this file: 1"

// rot flips bits in files that nobody reads, and then restarts their machine more often than a round of its scrub takes. The scrub has to
// repair them all. The data must have a copy on another disk.
func (l *life) rot(d *disk) {
	const (
		leastFiles, fileBytes = 40, 900 << 10    // on the disk: a round at 1 MB per second takes about twice as long as a run scrubs
		runTime               = 80 * time.Second // at most: the scrub may begin after a minute, and saves its place ten seconds later
		leastBytesPerRun      = 4 << 20
	)
	defer l.clients.hold()()
	for n := 0; l.countMarks(d, soundMark) < leastFiles; n++ {
		if n > 20*leastFiles {
			l.t.Fatalf("the files do not reach %s", d.name)
		}
		content := make([]byte, fileBytes)
		_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(content)
		copy(content, soundMark)
		l.await("the store takes a file", patience, func() error {
			return l.home.send(filePort, 0, http.MethodPut, fmt.Sprint("/unread/", n), content).Want(http.StatusCreated)
		})
		pause.For(l.ctx, 150*time.Millisecond) // heartbeats report full volumes, so faster writes would make a volume too large for one run
	}
	l.await("the store is whole", patience, l.checkWhole)
	m, flags, stored := l.machine(d.name[:1]), l.home.flags, 0
	l.stop(m)
	l.eachLog(d, func(path string, content []byte) {
		stored += len(content)
		if last := bytes.LastIndex(content, []byte(soundMark)); last >= 0 {
			copy(content[last:], rottenMark)
			l.must(os.WriteFile(path, content, 0o600))
		}
	})
	l.home.flags = slices.Concat(flags, []string{"-volume.scrubMBps=1"})
	for runs, left := 0, l.countMarks(d, rottenMark); left > 0; runs, left = runs+1, l.countMarks(d, rottenMark) {
		if l.t.Logf("%d flipped bits are left after %d runs", left, runs); runs > stored/leastBytesPerRun {
			l.violate("recovery", "the scrub has not repaired %d flipped bits in %d runs of %v", left, runs, runTime)
			return
		}
		l.home.start(m)
		l.awaitSavedProgress(d, left, runTime)
		l.kill(m)
	}
	l.home.flags = flags
	l.home.start(m)
}

// awaitSavedProgress returns when the scrub has repaired another bit and has then saved its place, or after the limit.
func (l *life) awaitSavedProgress(d *disk, left int, limit time.Duration) {
	var before []byte
	for end, repaired := time.Now().Add(limit), false; time.Now().Before(end) && pause.For(l.ctx, 500*time.Millisecond); {
		saved, _ := os.ReadFile(filepath.Join(d.Dir, ".weed.scrub")) // it is missing at first
		if repaired && !bytes.Equal(saved, before) {
			return
		}
		before, repaired = saved, repaired || l.countMarks(d, rottenMark) < left
	}
}

func (l *life) eachLog(d *disk, visit func(path string, content []byte)) {
	l.must(filepath.WalkDir(d.Dir, func(path string, _ os.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".dat" {
			return nil //nolint:nilerr // a running server renames and removes files
		}
		if content, err := os.ReadFile(path); err == nil {
			visit(path, content)
		}
		return nil
	}))
}

func (l *life) countMarks(d *disk, mark string) (n int) {
	l.eachLog(d, func(_ string, content []byte) { n += bytes.Count(content, []byte(mark)) })
	return n
}
