// Package testcluster starts real weed processes for tests: masters, volume servers and both in one, each
// with a port and a data directory of its own, on loopback.
//
// On Linux, as root, they can also be nodes of an isolated network in which a test cuts them off from each other.
//
// It owns the binary (built once per test run), the ports, and every process and network that it starts: whatever
// way a test ends, none is left behind. It refuses to wait blindly: WaitFor polls a condition and fails the test
// with what was missing. It knows nothing of the servers' insides; tests look at them as clients and
// operators do. When a test fails, the logs of its processes are printed.
//
// In use:
//
//	func TestMain(m *testing.M) { testcluster.Main(m) }
//
//	func TestSomething(t *testing.T) {
//		c := testcluster.New(t)
//		c.StartMaster("-volumeSizeLimitMB=64")
//		v := c.StartVolume("-fsync=never", "-max=20")
//		c.WaitWritable()
//		v.Kill()
//		v.Restart()
//	}
package testcluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"weed/internal/task/pause"
	"weed/internal/test/freeport"
)

// Patience is how long a test waits for something that should be there at once, on a busy machine.
const Patience = 60 * time.Second

// WaitFor rests as long as its last look took, within these bounds. Looks without a rest would take the CPU from the servers that it waits for.
const (
	shortestRest = 10 * time.Millisecond
	longestRest  = 250 * time.Millisecond
)

var binary struct {
	dir  string // set by Main
	once sync.Once
	path string
	err  error
}

// Main runs the tests of a package that starts processes, and removes the binary afterwards. It does not
// return.
func Main(m *testing.M) {
	dir, err := os.MkdirTemp("", "weed-testcluster-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	binary.dir = dir
	if raceServers {
		// A server's log is cut, and a killed server has no exit code. So the detector writes files.
		_ = os.Setenv("GORACE", "log_path="+filepath.Join(dir, "race")) // the name is valid
	}
	code := m.Run()
	reports, _ := filepath.Glob(filepath.Join(dir, "race.*")) // the pattern is valid
	for _, name := range reports {
		report, _ := os.ReadFile(name) // the file alone fails the run
		fmt.Fprintf(os.Stderr, "FAIL: a server has a data race:\n%s\n", report)
		code = 1
	}
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

// raceServers says that weed is built with the race detector, as "make chaos-race" asks.
var raceServers = os.Getenv("WEED_RACE_SERVERS") != ""

// builtVariable passes the binary to the tests that run in a process of their own, which saves a link for each.
const builtVariable = "WEEDTEST_BUILT"

// Binary returns the path of weed, which the first call builds from the source under test.
func Binary(t testing.TB) string {
	t.Helper()
	if binary.dir == "" {
		t.Fatal("the package's TestMain does not call testcluster.Main")
	}
	binary.once.Do(func() {
		if binary.path = os.Getenv(builtVariable); binary.path != "" {
			return
		}
		binary.path = filepath.Join(binary.dir, "weed")
		command := exec.Command("go", "build", "-buildvcs=false", "-o", binary.path, "weed/cmd/weed")
		command.Env = append(os.Environ(), "CGO_ENABLED=0") // as it is released
		if raceServers {
			command.Args, command.Env = slices.Insert(command.Args, 2, "-race"), append(command.Env, "CGO_ENABLED=1")
		}
		if out, err := command.CombinedOutput(); err != nil {
			binary.err = fmt.Errorf("build weed: %w\n%s", err, out)
		} else {
			binary.err = os.Setenv(builtVariable, binary.path)
		}
	})
	if binary.err != nil {
		t.Fatal(binary.err)
	}
	return binary.path
}

// WaitFor polls until condition returns nil, and fails the test with its last error after Patience.
func WaitFor(t testing.TB, what string, condition func() error) {
	t.Helper()
	deadline := time.Now().Add(Patience)
	for {
		began := time.Now()
		err := condition()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: not after %v: %v", what, Patience, err)
		}
		pause.For(context.Background(), min(max(time.Since(began), shortestRest), longestRest))
	}
}

// FreeAddr returns a loopback address that nobody listens on; it is the test's own until the test ends, also while
// a server restarts.
func FreeAddr(t testing.TB) string {
	t.Helper()
	return freeport.Addr(t)
}
