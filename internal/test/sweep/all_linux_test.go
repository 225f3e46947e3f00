//go:build integration && long

package sweep

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weed/internal/test/need"
	"weed/internal/test/seeded"
)

var thin = flag.Bool("sweep.thin", false, "leave out most variations of the requests whose method or caller a route refuses")
var chosen = flag.String("sweep.routes", "", "try only the routes whose names match this `pattern`, such as '^master /vol/'")
var budget = flag.Duration("sweep.time", 0, "begin no further route after this time; the seed orders the routes")

// isolated is the variable that tells the test that it runs in its own network namespace.
const isolated = "SWEEP_ISOLATED"

func TestAll(t *testing.T) {
	if os.Getenv(isolated) == "" {
		runIsolated(t)
		return
	}
	raiseLoopback(t)
	matches := regexp.MustCompile(*chosen).MatchString
	routes := slices.DeleteFunc(findRoutes(t), func(r *route) bool { return !matches(r.String()) })
	if len(routes) == 0 {
		t.Fatalf("no route matches %q", *chosen)
	}
	t.Logf("%d routes", len(routes))
	seeded.Rand.Shuffle(len(routes), reflect.Swapper(routes))
	began := time.Now()
	t.Cleanup(func() { checkNothingLeft(t) })
	onBothStores(t, routes, func(s *sweep, routes []*route) {
		s.thin = *thin
		for i, r := range routes {
			if i > 0 && *budget > 0 && time.Since(began) > *budget {
				s.t.Logf("the time is over after %d of %d routes", i, len(routes))
				return
			}
			s.runInOrder(r.trials())
			s.t.Log("tried", r)
			if s.changed {
				s.renew()
			}
		}
	})
}

func runIsolated(t *testing.T) {
	runtime.LockOSThread() // the death signal is sent when the thread ends
	defer runtime.UnlockOSThread()
	child := exec.Command(os.Args[0], "-test.run=^TestAll$", "-test.v", "-sweep.routes="+*chosen, fmt.Sprint("-sweep.thin=", *thin),
		"-sweep.time="+budget.String())
	child.Env, child.Stdout, child.Stderr = append(os.Environ(), isolated+"=1"), os.Stdout, os.Stderr
	child.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	need.Root(t, "create a network namespace", child.Start())
	must(t, child.Wait())
}

func raiseLoopback(t *testing.T) {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	must(t, err)
	defer unix.Close(socket)
	loopback, err := unix.NewIfreq("lo")
	must(t, err)
	loopback.SetUint16(unix.IFF_UP)
	must(t, unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, loopback))
}

// checkNothingLeft asks the kernel whether a packet was meant for an address beyond loopback.
func checkNothingLeft(t *testing.T) {
	counters, err := os.ReadFile("/proc/net/snmp")
	must(t, err)
	lines := strings.Split(string(counters), "\n")
	if count := strings.Fields(lines[1])[slices.Index(strings.Fields(lines[0]), "OutNoRoutes")]; count != "0" {
		t.Errorf("%s packets were meant for other hosts", count)
	}
}
