package volume

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// A server whose clock was set back between two starts is heard by the others.
func TestClockSetBack(t *testing.T) {
	p := pairUp(t, nil)
	file := filepath.Join(p.dirs[1], lifeName)
	later := uint64(time.Now().Add(time.Hour).UnixNano())
	p.restart(func() {
		if err := os.WriteFile(file, []byte(strconv.FormatUint(later, 10)), 0o600); err != nil {
			t.Fatal(err)
		}
	})
	p.by.keep(true)
	p.nodes[1].stop()
	p.nodes[1] = run(t, p.cfg[1])
	p.takePart()
	text, err := os.ReadFile(file)
	if want := strconv.FormatUint(later+2*livesApart, 10); err != nil || strings.TrimSpace(string(text)) != want {
		t.Errorf("the life after two starts is %q (%v), want %s", text, err, want)
	}
}

// A restart does not put the number ahead of the clock. Else the others would ignore the server after it has lost its disk.
func TestLifeFollowsTheClock(t *testing.T) {
	p := pairUp(t, nil)
	p.restart(func() {})
	text, err := os.ReadFile(filepath.Join(p.dirs[0], lifeName))
	if life, e := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err != nil || e != nil || time.Unix(0, life).After(time.Now()) {
		t.Errorf("the life after a restart is %q (%v), and the time %d", text, err, time.Now().UnixNano())
	}
}

// A file that says nothing is no reason not to start, and is replaced.
func TestDamagedLife(t *testing.T) {
	p := pairUp(t, nil)
	file := filepath.Join(p.dirs[0], lifeName)
	for _, damaged := range []string{"", "x", "99999999999999999999"} {
		p.restart(func() {
			if err := os.WriteFile(file, []byte(damaged), 0o600); err != nil {
				t.Fatal(err)
			}
		})
		text, err := os.ReadFile(file)
		if life, e := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err != nil || e != nil || time.Since(time.Unix(0, life)) > time.Hour {
			t.Errorf("%q became %q (%v)", damaged, text, err)
		}
	}
}
