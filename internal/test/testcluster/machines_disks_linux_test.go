//go:build integration && long

package testcluster_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weed/internal/test/loopdisk"
	"weed/internal/test/seeded"
	"weed/internal/test/testcluster"
)

var chaosDisks = flag.String("chaos.disks", "", "a regular expression for the cases of TestMachinesChaosOfDisks, such as 'leader hangs'")

// The goals for a bad disk.
const (
	pauseGoal = 10 * time.Second // without a PUT or a GET through the other machines
	namedGoal = 15 * time.Second // until the console, a metric and the shell name the disk
)

// The disks of a machine.
const (
	masterDisk = iota
	metadataDisk
	volumeDisk
)

type diskChaos struct {
	machineChaos
	disks map[*machine][]*loopdisk.Disk
	load  *ackedLoad
}

// TestMachinesChaosOfDisks lets each of five faults happen to the disk of each role, on real file systems. Nothing that was acknowledged is
// lost, and all responses fit one order. The log has the figures of each case.
func TestMachinesChaosOfDisks(t *testing.T) {
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	seed := cmp.Or(*chaosSeed, seeded.Seed())
	t.Logf("-chaos.seed=%d", seed)
	c := diskChaos{machineChaos: machineChaos{machines: newMachines(t, 3, func() testcluster.Place { return testcluster.FreePlace(t) })},
		disks: map[*machine][]*loopdisk.Disk{}}
	objects := &objectWork{t: t, seed: seed, begun: time.Now()}
	for _, m := range c.all {
		// The clients would fill a volume disk of 2 GiB before the last case.
		disks := []*loopdisk.Disk{newLoopDisk(t), newLoopDisk(t), loopdisk.New(t, filepath.Join(t.TempDir(), "disk"), "8G")}
		c.disks[m], m.dir, objects.addrs = disks, disks[volumeDisk].Dir, append(objects.addrs, m.s3)
		c.join(m, "-master.mdir="+filepath.Join(disks[masterDisk].Dir, "master"), "-filer.dir="+filepath.Join(disks[metadataDisk].Dir, "filer"),
			"-filer.claimTime="+objectClaims.String(), "-pulseSeconds=5", "-master.repairDelay=10m", "-volume.max=200")
	}
	c.putObjects(c.all[0].s3, objectBucket)
	c.putObjects(c.all[0].s3, ackedBucket)
	c.awaitWell()
	objects.createVersioned()
	c.load = &ackedLoad{t: t}

	leads := func(metric string, wanted bool) func(*machine) bool {
		return func(m *machine) bool { return strings.Contains(m.get("/metrics"), "\n"+metric+" 1") == wanted }
	}
	roles := []struct {
		name   string
		victim func(*machine) bool
		disks  []int
	}{
		{"the leading machine", leads("weed_metadata_leader", true), []int{masterDisk, metadataDisk, volumeDisk}},
		{"metadata leader", leads("weed_metadata_leader", true), []int{metadataDisk}},
		{"metadata follower", leads("weed_metadata_leader", false), []int{metadataDisk}},
		{"master leader", leads("weed_master_leading", true), []int{masterDisk}},
		{"master follower", leads("weed_master_leading", false), []int{masterDisk}},
		{"volume server", func(*machine) bool { return true }, []int{volumeDisk}},
	}
	chosen, random, clients := regexp.MustCompile(*chaosDisks), rand.New(rand.NewPCG(seed, 0)), objectClients
	for _, role := range roles {
		for _, fault := range diskFaults {
			name := role.name + " " + fault.name
			if !chosen.MatchString(name) {
				continue
			}
			var victim *machine
			testcluster.WaitFor(t, "there is a "+role.name, func() error {
				if victim = c.all[random.IntN(len(c.all))]; !role.victim(victim) {
					return fmt.Errorf("%s is none", victim.at.Addr)
				}
				return nil
			})
			ctx, stop := context.WithCancel(t.Context())
			var writer sync.WaitGroup
			clients++
			writer.Go(func() { objects.run(ctx, clients) })
			c.suffer(name, victim, role.disks, fault)
			stop()
			writer.Wait()
		}
	}
	objects.judge(objects.list())
	t.Logf("%d acknowledged objects were read back", c.load.verify(c.all[0].s3))
	c.awaitClean(c.all[2])
}

type diskFault struct {
	name  string
	begin func(*loopdisk.Disk) (heal func())
	// The server has to be stopped while the fault begins, or while it is healed.
	stopToBegin, stopToHeal bool
	terminate               bool // an operator stops the server during the fault
}

var diskFaults = []diskFault{
	{name: "hangs", begin: (*loopdisk.Disk).Freeze},
	{name: "hangs and is stopped", begin: (*loopdisk.Disk).Freeze, terminate: true},
	{name: "is full", begin: (*loopdisk.Disk).Fill},
	{name: "fails", begin: (*loopdisk.Disk).Fail, stopToHeal: true},
	{name: "is read-only", begin: (*loopdisk.Disk).Protect, stopToBegin: true, stopToHeal: true},
	{name: "is missing", begin: (*loopdisk.Disk).Hide},
}

// suffer runs one case, and waits until the cluster is well again.
func (c diskChaos) suffer(name string, victim *machine, roles []int, fault diskFault) {
	stopLoad := c.load.start(c.others(victim), 2)
	defer stopLoad()
	if fault.stopToBegin {
		victim.Term()
	}
	began := time.Now()
	var heals []func()
	for _, role := range roles {
		heals = append(heals, fault.begin(c.disks[victim][role]))
	}
	if fault.stopToBegin {
		victim.Restart()
	}
	if fault.terminate {
		victim.Signal(syscall.SIGTERM)
	}
	named := time.Duration(0)
	for tick := time.Tick(250 * time.Millisecond); time.Since(began) < namedGoal+time.Second; <-tick {
		if named == 0 && !slices.ContainsFunc(roles, func(role int) bool { return !c.isNamed(victim, role, fault.terminate) }) {
			named = time.Since(began)
		}
	}
	pause := stopLoad()
	c.t.Logf("%-41s longest pause %5.1f s, named after %4.1f s, the server has ended: %v", name+":", pause.Seconds(), named.Seconds(), ended(victim.Server()))
	if pause > pauseGoal || named == 0 || named > namedGoal {
		c.t.Errorf("%s: the goals are a pause of %v, and the name after %v", name, pauseGoal, namedGoal)
	}
	if fault.stopToHeal {
		victim.Kill()
	} else if !fault.terminate && ended(victim.Server()) {
		c.t.Fatalf("%s: the server has ended", name)
	}
	for _, heal := range heals {
		heal()
	}
	if fault.stopToHeal || fault.terminate {
		victim.Wait()
		victim.Restart()
	}
	testcluster.WaitFor(c.t, name+": the machine is in sync again", func() error {
		return testcluster.Do(http.MethodGet, "http://"+victim.at.Addr+"/cluster/synced", "").Want(http.StatusOK)
	})
	c.awaitWell()
}

// isNamed reports whether the console, a metric and the shell of another machine name a disk. A server that does not run is named by its address.
func (c diskChaos) isNamed(victim *machine, role int, stopping bool) bool {
	other, name := c.others(victim)[0], c.disks[victim][role].Dir
	page, metrics := other.get("/ui/"), other.get("/metrics")
	if stopping || ended(victim.Server()) {
		return strings.Contains(page, victim.at.Addr) && !strings.Contains(page, "Everything is all right")
	}
	counted := false
	switch role {
	case masterDisk:
		counted = !strings.Contains(metrics, fmt.Sprintf("weed_master_member_missing_seconds{master=%q} 0\n", victim.at.Addr))
	case metadataDisk:
		counted = strings.Contains(metrics, fmt.Sprintf("weed_metadata_member_votes{member=%q} 0\n", victim.at.Addr))
	case volumeDisk:
		own := testcluster.DoWithin(time.Second, http.MethodGet, "http://"+victim.volume+"/metrics", "", s3Login)
		counted = strings.Contains(string(own.Body), fmt.Sprintf(`weed_volume_disk_state{dir=%q,state="ok"} 0`, name))
	}
	if !counted || !strings.Contains(page, name) {
		return false
	}
	printed, _ := c.shell(other, "disk.list")
	return slices.ContainsFunc(strings.Split(printed, "\n"), func(line string) bool {
		return strings.Contains(line, name) && !strings.Contains(line+",", " ok,")
	})
}

// TestMachinesChaosOfLoad keeps three machines as busy as they can be. No leader changes, and no disk or member is reported.
func TestMachinesChaosOfLoad(t *testing.T) {
	c := newMachines(t, 3, func() testcluster.Place { return testcluster.FreePlace(t) })
	for _, m := range c.all {
		c.join(m, "-pulseSeconds=5")
	}
	c.putObjects(c.all[0].s3, objectBucket)
	c.putObjects(c.all[0].s3, ackedBucket)
	c.awaitWell()
	// Only the end of a log is kept, so the lines are collected as they come.
	changes, alarms := map[string]bool{}, map[string]bool{}
	alarming := regexp.MustCompile(`has a \S+ disk|disk that does not respond|makes no progress`)
	collect := func() {
		for _, m := range c.all {
			for line := range strings.Lines(m.Log()) {
				if strings.Contains(line, "raft: leader changed") {
					changes[line] = true
				} else if alarming.MatchString(line) {
					alarms[line] = true
				}
			}
		}
	}
	collect()
	before, load := len(changes), &ackedLoad{t: t, keys: 50}
	stop, alarmed := load.start(c.all, 32), 0
	for began, tick := time.Now(), time.Tick(time.Second); time.Since(began).Minutes() < cmp.Or(*chaosMinutes, 1); <-tick {
		if page := c.all[0].get("/ui/"); !strings.Contains(page, "Everything is all right") {
			t.Logf("a banner: %q", regexp.MustCompile(`(?s)id="findings".{0,400}`).FindString(page))
			alarmed++
		}
		collect()
	}
	pause := stop()
	t.Logf("%d requests, longest pause %.1f s; lines about a change of leader: %d; alarms in the logs: %d; seconds with a banner: %d",
		load.requests, pause.Seconds(), len(changes)-before, len(alarms), alarmed)
	if len(changes) > before || len(alarms)+alarmed > 0 {
		t.Error("a busy cluster was taken for a broken one")
	}
}

const ackedBucket = "/acked"

// ackedLoad stores objects and reads them back, and remembers what was acknowledged.
type ackedLoad struct {
	t    *testing.T
	keys int // how many objects a client keeps replacing, without a pause; 0 has it create new objects at a gentle pace

	mu       sync.Mutex
	acked    []string
	clients  int
	requests int
}

// contentOf returns small and large contents in turn. A replaced object gets the same content, so that a late write does no harm.
func contentOf(key string) string { return strings.Repeat(key, 1+len(key)%2*2000) }

// start runs clients through some machines. stop returns the longest time in which one machine has completed no PUT, or no GET.
func (l *ackedLoad) start(through []*machine, clients int) (stop func() time.Duration) {
	ctx, cancel := context.WithCancel(l.t.Context())
	var all sync.WaitGroup
	var longest time.Duration
	last := map[string]time.Time{}
	note := func(what string) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if before, known := last[what]; known {
			longest = max(longest, time.Since(before))
		}
		last[what] = time.Now()
		l.requests++
	}
	for _, m := range through {
		// Small and large objects are timed separately, because only large objects need volumes.
		for _, what := range []string{"PUT0", "PUT1", "GET0", "GET1"} {
			note(m.s3 + what)
		}
		for range 2 * clients {
			l.clients++
			number := l.clients
			all.Go(func() { l.run(ctx, m.s3, number, func(method string) { note(fmt.Sprint(m.s3, method, number%2)) }) })
		}
	}
	return sync.OnceValue(func() time.Duration {
		cancel()
		l.mu.Lock()
		result := longest
		for _, at := range last {
			result = max(result, time.Since(at))
		}
		l.mu.Unlock()
		all.Wait()
		return result
	})
}

func (l *ackedLoad) run(ctx context.Context, gateway string, number int, done func(method string)) {
	for i, tick := 0, time.Tick(50*time.Millisecond); ctx.Err() == nil; i++ {
		if l.keys == 0 {
			<-tick
		} else {
			i %= l.keys
		}
		key := fmt.Sprintf("%s/%06d-%08d", ackedBucket, number, i)
		if key += strings.Repeat("x", (len(key)+number)%2); s3DoWithin(2*pauseGoal, gateway, http.MethodPut, key, contentOf(key)).Status != http.StatusOK {
			continue
		}
		done(http.MethodPut)
		if l.keys == 0 {
			l.mu.Lock()
			l.acked = append(l.acked, key)
			l.mu.Unlock()
		}
		if l.read(gateway, key) {
			done(http.MethodGet)
		}
	}
}

// read reports whether an acknowledged object was served. Any response but its content or a failure is wrong.
func (l *ackedLoad) read(gateway, key string) bool {
	a := s3DoWithin(2*pauseGoal, gateway, http.MethodGet, key, "")
	if a.Status != 0 && a.Status < 500 && (a.Status != http.StatusOK || string(a.Body) != contentOf(key)) {
		l.t.Errorf("%s at %s: %v", key, gateway, a.Err())
	}
	return a.Status == http.StatusOK
}

func (l *ackedLoad) verify(gateway string) int {
	for _, key := range l.acked {
		if !l.read(gateway, key) {
			l.t.Errorf("%s is not served", key)
		}
	}
	return len(l.acked)
}
