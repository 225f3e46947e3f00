package testcluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// clockSeams are the places where weed server hands the clock to its servers. An overlay changes them, so the product has no switch for the time.
// Signatures and tokens keep the true time, so that clients can work during the fault.
var clockSeams = map[string][][2]string{
	"filer.go": {{"filer.Deps{", "filer.Deps{Now: wrongNow, "}},
	"server_wiring.go": {
		{"master.Deps{", "master.Deps{Now: wrongNow, "},
		{"s.volume.Logger, s.volume.Guard =", "s.volume.Now = wrongNow; s.volume.Logger, s.volume.Guard ="},
	},
}

const wrongNowSource = `package node

import (
	"os"
	"time"
)

var clockShift, _ = time.ParseDuration(os.Getenv("CLOCK_SHIFT"))

func wrongNow() time.Time { return time.Now().Add(clockShift) }
`

// wallShiftSource is a file of package time, because no other package can move the wall clock without the monotonic clock.
const wallShiftSource = `package time

import (
	"sync/atomic"
	"syscall"
)

var shiftSeconds atomic.Int64

func readShift() {
	name, _ := syscall.Getenv("CLOCK_FILE")
	if line, _ := readFile(name); len(line) > 0 {
		if shift, err := ParseDuration(string(line[:len(line)-1])); err == nil {
			shiftSeconds.Store(int64(shift / Second))
		}
	}
}

// Now can't read the file, because timers call it on the scheduler's stack.
func init() {
	readShift()
	go func() {
		for {
			Sleep(20 * Millisecond)
			readShift()
		}
	}()
}
`

var buildWrongClock = sync.OnceValues(func() (string, error) {
	return buildWithSeams("weed-wrong-clock", "weed/cmd/internal/node", wrongNowSource, clockSeams)
})

var buildJumpingClock = sync.OnceValues(func() (string, error) {
	const reading = "sec, nsec, mono := runtimeNow()"
	return buildWithSeams("weed-jumping-clock", "time", wallShiftSource, map[string][][2]string{"time.go": {{reading, reading + "; sec += shiftSeconds.Load()"}}})
})

// buildWithSeams builds weed with one more file in a package, and with replacements in other files of that package.
func buildWithSeams(program, pkg, added string, seamsByFile map[string][][2]string) (string, error) {
	dir, err := exec.Command("go", "list", "-find", "-f={{.Dir}}", pkg).Output()
	if err != nil {
		return "", err
	}
	original := func(name string) string { return filepath.Join(strings.TrimSpace(string(dir)), name) }
	sources := map[string]string{"wrongnow.go": added}
	for name, seams := range seamsByFile {
		text, err := os.ReadFile(original(name))
		sources[name] = string(text)
		for _, seam := range seams {
			if strings.Count(sources[name], seam[0]) != 1 {
				return "", errors.Join(err, fmt.Errorf("%s must have %q exactly once: move the seam", name, seam[0]))
			}
			sources[name] = strings.Replace(sources[name], seam[0], seam[1], 1)
		}
	}
	replace := map[string]string{}
	for name, text := range sources {
		replace[original(name)] = filepath.Join(binary.dir, program+"-"+name)
		err = errors.Join(err, os.WriteFile(replace[original(name)], []byte(text), 0o600))
	}
	overlay, weed := filepath.Join(binary.dir, program+".json"), filepath.Join(binary.dir, program)
	list, failure := json.Marshal(map[string]any{"Replace": replace})
	if err = errors.Join(err, failure, os.WriteFile(overlay, list, 0o600)); err != nil {
		return "", err
	}
	build := exec.Command("go", "build", "-buildvcs=false", "-overlay="+overlay, "-o", weed, "weed/cmd/weed")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return weed, nil
}

// WrongClock returns a program that takes the place of Binary. In its weed server, the clock is off by shift.
func WrongClock(t testing.TB, shift time.Duration) []string {
	t.Helper()
	Binary(t) // compiles the packages that the two share
	weed, err := buildWrongClock()
	if err != nil {
		t.Fatalf("build weed with a wrong clock: %v", err)
	}
	return []string{"env", "CLOCK_SHIFT=" + shift.String(), weed}
}

// SetClock shifts the clock of a weed server from its next start on.
func (p *Process) SetClock(shift time.Duration) {
	p.t.Helper()
	p.program = WrongClock(p.t, shift)
}

// JumpingClock returns a program that takes the place of Binary, and a function that shifts its clock while it runs. Unlike in WrongClock, all
// of the program sees that clock, and so do signatures. The build compiles nearly every package again, so it is only for long tests.
func JumpingClock(t testing.TB) (program []string, set func(shift time.Duration)) {
	t.Helper()
	Binary(t) // creates the directory
	weed, err := buildJumpingClock()
	if err != nil {
		t.Fatalf("build weed with a clock that jumps: %v", err)
	}
	file := filepath.Join(t.TempDir(), "shift")
	return []string{"env", "CLOCK_FILE=" + file, weed}, func(shift time.Duration) {
		if err := os.WriteFile(file, fmt.Appendln(nil, shift), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
