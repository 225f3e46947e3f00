//go:build integration && long

package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/internal/task/pause"
	"weed/internal/test/testcluster"
)

// longestStop is how long any processes of a store may stand still without a failed request.
const longestStop = 10 * time.Second

// A busyStore has the default timeouts, and processes that are stopped and resumed.
type busyStore struct {
	*stripedStore
	members []string // of the metadata group
}

var defaultTimes = []string{"-pulseSeconds=5", "-master.repairDelay=10m"}

func TestBusyDirectory(t *testing.T) {
	s := &busyStore{stripedStore: newStripedStore(t, 1, 0)}
	s.alone(s.m, append(defaultTimes, "-secretFile="+s.secret, "-s3.config="+s.identities)...)
	s.await(http.MethodPut, "", "")
	s.endure()
}

func TestBusyDisks(t *testing.T) {
	s := &busyStore{stripedStore: newStripedStore(t, 1, 1)}
	s.members = s.m.firstSeats(5)
	s.start(s.m, 8, append(defaultTimes, "-survive=2", "-secretFile="+s.secret)...)
	s.open()
	s.awaitMargin(s.m, 2)
	volumes := childrenWith(s.m.PID(), "[volume")
	if len(volumes) != 8 {
		t.Fatalf("%d volume servers run, want 8", len(volumes))
	}
	s.endure(
		processStop{volumes[:3], 4 * time.Second},  // one more than the parity replaces
		processStop{volumes[2:], 18 * time.Second}, // so long that the masters drop them, and so many that no copies can be placed
	)
}

func TestBusyMachines(t *testing.T) {
	s := &busyStore{stripedStore: newStripedStore(t, 3, 2)}
	for _, m := range s.all {
		s.join(m, append(defaultTimes, "-survive=1")...)
		s.members = append(s.members, m.at.Addr)
	}
	s.open()
	s.endure(processStop{s.processes()[:2], longestStop})
}

func TestBusyServersAreSlowBeforeTheyAreLost(t *testing.T) {
	s := startCheckedStore(t)
	pids := []int{s.servers[0].PID(), s.servers[1].PID(), s.servers[2].PID()}
	signalAll(pids, syscall.SIGSTOP)
	defer signalAll(pids, syscall.SIGCONT)
	stopped, wasSlow := time.Now(), false
	for time.Since(stopped) < pause.Limit/2 {
		text, _ := s.shell(s.m, "status")
		if wasSlow = wasSlow || strings.Contains(text, "slow to respond:"); strings.Contains(text, "ERROR") {
			t.Fatalf("after %v:\n%s", time.Since(stopped), text)
		}
	}
	if !wasSlow {
		t.Error("status has named no slow server")
	}
	s.awaitStatus(func(text string) bool {
		return strings.Contains(text, "can't be read") && !strings.Contains(text, "slow")
	})
	signalAll(pids, syscall.SIGCONT)
	s.awaitHealth()
}

func TestBusyEmptyServerIsSlowBeforeItIsDown(t *testing.T) {
	c := testcluster.New(t)
	master := c.StartMaster()
	c.StartVolume()
	empty := c.StartVolume()
	status := func() string {
		text, _ := weed(t, "status", "-master="+master.Addr)
		return text
	}
	awaitText(t, "the status", status, empty.Dir)
	signalAll([]int{empty.PID()}, syscall.SIGSTOP)
	defer signalAll([]int{empty.PID()}, syscall.SIGCONT)
	awaitText(t, "the status", status, "slow to respond")
	if text := status(); strings.Contains(text, "is down") {
		t.Errorf("the server is slow and down:\n%s", text)
	}
	awaitText(t, "the status", status, "is down")
}

func TestBusyHoldersOfShards(t *testing.T) {
	c := testcluster.New(t)
	c.StartMaster("-garbageThreshold=1")
	for range 6 {
		c.StartVolume("-scrubMBps=1000")
	}
	f := storeCodedFiles(t, c, "001")
	inShell(t, c, "erasure.set -volume="+f.volume+" 4+1", "now")
	at := waitCoded(t, c.Volumes, f.volume, 4, 1)
	var holders []int // at least three. The copies with the index go on, and have to wait for them
	for v := range at.shards {
		if _, hasIndex := at.copies[v]; !hasIndex {
			holders = append(holders, v.PID())
		}
	}
	signalAll(holders, syscall.SIGSTOP)
	defer time.AfterFunc(2*longestStop, func() { signalAll(holders, syscall.SIGCONT) }).Stop()
	for name, content := range f.content {
		if a := testcluster.Do(http.MethodGet, f.filer.URL(name), ""); string(a.Body) != content {
			t.Errorf("%s: %v", name, a.Err())
		}
	}
}

type processStop struct {
	pids  []int
	lasts time.Duration
}

// endure runs traffic through some given stops, through stops of all processes and of random groups, and through starvation.
func (s *busyStore) endure(stops ...processStop) {
	all := s.processes()
	defer signalAll(all, syscall.SIGCONT)
	load := s.startTraffic()
	for _, stop := range append(stops, processStop{all, 8 * time.Second}) {
		s.stop(load, stop)
	}
	s.wantToolsToWait(all)
	load.judge("all processes stopped while tools start", false)
	budget := time.Duration(*chaosMinutes * float64(time.Minute))
	for began, again := time.Now(), true; again; again = time.Since(began) < budget && !s.t.Failed() {
		s.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		s.stop(load, processStop{all[:1+s.random.IntN(len(all))], min(time.Duration(2+s.random.IntN(12))*time.Second, longestStop)})
	}
	s.starve(all, max(budget, pause.Limit*3/2)) // so long that requests can't just wait for its end
	load.judge("a tenth of the time", false)
	load.finish()
	s.awaitHealth()
	s.awaitShell(s.m, "status", "All is well")
	s.wantNothingRebuilt()
	if now := s.processes(); !slices.Equal(slices.Sorted(slices.Values(now)), slices.Sorted(slices.Values(all))) {
		s.t.Errorf("the processes were %v, and are %v", all, now)
	}
}

func (s *busyStore) processes() (pids []int) {
	for _, m := range s.all {
		pids = append(append(pids, m.PID()), childrenWith(m.PID(), "")...)
	}
	return pids
}

func signalAll(pids []int, signal syscall.Signal) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, signal) // endure notices a process that has ended
	}
}

func (s *busyStore) stop(load *busyTraffic, stop processStop) {
	leader, total := s.metadataLeader(), len(s.processes())
	signalAll(stop.pids, syscall.SIGSTOP)
	pause.For(s.t.Context(), stop.lasts)
	signalAll(stop.pids, syscall.SIGCONT)
	load.awaitRound()
	// If all have stood still, the former leader is there to find out what has become of its writes.
	replaced := len(stop.pids) < total && s.metadataLeader() != leader
	load.judge(fmt.Sprintf("%d of %d processes stopped for %v", len(stop.pids), total, stop.lasts), replaced)
}

// wantToolsToWait starts the shell and a trace while the store stands still. They find the secret by themselves, so it is optional for them.
func (s *busyStore) wantToolsToWait(pids []int) {
	dir := s.t.TempDir()
	s.must(os.Mkdir(filepath.Join(dir, "data"), 0o700))
	s.must(os.Link(s.secret, filepath.Join(dir, "data", "cluster.secret")))
	there := testcluster.Place{Wrap: []string{"env", "-C", dir}}
	signalAll(pids, syscall.SIGSTOP)
	shell := testcluster.StartAt(s.t, there, "shell", "-master="+s.m.at.Addr, "-c", "fs.ls /; volume.list")
	trace := testcluster.StartAt(s.t, there, "trace", "-master="+s.m.at.Addr)
	defer trace.Kill()
	pause.For(s.t.Context(), 8*time.Second)
	signalAll(pids, syscall.SIGCONT)
	if shell.Wait() != 0 {
		s.t.Fatalf("the shell has failed: %s", shell.Log())
	}
	testcluster.WaitFor(s.t, "the trace shows a request", func() error {
		if !strings.Contains(trace.Log(), "GetObject") {
			return errors.New(trace.Log())
		}
		return nil
	})
}

// starve lets the processes run for a tenth of the time. Some of their pauses are longer than the timeout of an election.
func (s *busyStore) starve(pids []int, lasts time.Duration) {
	for began := time.Now(); time.Since(began) < lasts; {
		slice := time.Duration(10+s.random.IntN(140)) * time.Millisecond
		signalAll(pids, syscall.SIGSTOP)
		pause.For(s.t.Context(), 9*slice)
		signalAll(pids, syscall.SIGCONT)
		pause.For(s.t.Context(), slice)
	}
}

func (s *busyStore) metadataLeader() (index int) {
	testcluster.WaitFor(s.t, "the metadata has a leader", func() error {
		index = slices.IndexFunc(s.members, func(member string) bool {
			return strings.Contains(string(testcluster.Do(http.MethodGet, "http://"+member+"/metrics", "", s3Login).Body), "\nweed_metadata_leader 1")
		})
		if index < 0 && len(s.members) > 0 {
			return fmt.Errorf("none of %v leads", s.members)
		}
		return nil
	})
	return index
}

// wantNothingRebuilt allows only that a copy catches up with what it has missed.
func (s *busyStore) wantNothingRebuilt() {
	for _, m := range s.all {
		for line := range strings.Lines(m.Log()) {
			if rebuilding.MatchString(line) && !strings.Contains(line, "why=return") {
				s.t.Errorf("data was rebuilt: %s", line)
			}
		}
	}
}

var rebuilding = regexp.MustCompile(`rebuilding (volume|shard)|it is fetched again|the copies of a volume are being changed`)
