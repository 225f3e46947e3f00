package testcluster_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weed/internal/test/testcluster"
)

// TestMachinesChaosOfOneWithFourDisks loses a disk in each of five ways, on real file systems and with erasure coding. Each disk is then replaced
// by an empty one. Nothing that was acknowledged is lost, and all responses fit one order. The log has the figures of each case.
func TestMachinesChaosOfOneWithFourDisks(t *testing.T) { chaosOfLayout(t, 1, 4) }

// TestMachinesChaosOfThreeWithTwoDisks is the same for three machines, and also kills one.
func TestMachinesChaosOfThreeWithTwoDisks(t *testing.T) { chaosOfLayout(t, 3, 2) }

type layoutChaos struct {
	diskMachines
	disks map[*machine][]*loopDisk
	load  *ackedLoad
}

func chaosOfLayout(t *testing.T, machines, disks int) {
	if *chaosMinutes == 0 {
		t.Skip("-chaos.minutes is not given")
	}
	if !inPrivateMounts(t) {
		return
	}
	seed := cmp.Or(*chaosSeed, rand.Uint64())
	t.Logf("-chaos.seed=%d", seed)
	c := layoutChaos{newDiskMachines(t, machines), map[*machine][]*loopDisk{}, &ackedLoad{t: t}}
	objects := &objectWork{t: t, seed: seed, begun: time.Now()}
	for _, m := range c.all {
		var dirs []string
		for range disks {
			d := newLoopDisk(t)
			c.disks[m], dirs = append(c.disks[m], d), append(dirs, d.dir)
		}
		flags := []string{"-disks=" + strings.Join(dirs, ","), "-disks.sameDevice=false", "-secretFile=" + c.secret, "-filer.claimTime=" + objectClaims.String(),
			"-master.repairDelay=10s", "-volume.max=200", "-erasure=auto", "-erasure.after=3s"}
		if machines > 1 {
			flags = append(flags, "-peers="+c.peers())
		}
		c.start(m, disks, flags...)
		objects.addrs = append(objects.addrs, m.s3)
	}
	first := c.all[0]
	c.putObjects(first.s3, objectBucket)
	c.putObjects(first.s3, ackedBucket)
	c.awaitShell(first, "erasure.status", map[int]string{1: "3+1", 3: "4+2"}[machines])
	c.awaitRestored()
	objects.createVersioned()

	chosen, random, clients := regexp.MustCompile(*chaosDisks), rand.New(rand.NewPCG(seed, 0)), objectClients
	during := func(name string, suffer func()) {
		if !chosen.MatchString(name) {
			return
		}
		ctx, stop := context.WithCancel(t.Context())
		var writer sync.WaitGroup
		clients++
		writer.Go(func() { objects.run(ctx, clients) })
		defer writer.Wait()
		defer stop()
		suffer()
	}
	for _, fault := range diskFaults {
		if !fault.terminate {
			during(fault.name, func() { c.lose(random, fault) })
		}
	}
	if machines > 1 {
		during("a machine is killed", func() {
			stopLoad := c.load.start(c.all[1:], 2)
			first.Kill()
			c.wantObjects(c.all[1].s3, objectBucket)
			first.Restart()
			c.awaitRestored()
			t.Logf("a machine is killed: longest pause %.1f s", stopLoad().Seconds())
		})
	}
	objects.judge(objects.list())
	c.wantObjects(first.s3, objectBucket)
	t.Logf("%d acknowledged objects were read back", c.load.verify(first.s3))
	c.awaitClean(first)
}

// masters returns the addresses of all masters.
func (c layoutChaos) masters() []string {
	if len(c.all) == 1 {
		return c.all[0].seats()
	}
	return strings.Split(c.peers(), ",")
}

func (c layoutChaos) awaitRestored() {
	c.t.Helper()
	c.awaitWhole(c.masters()...)
	testcluster.WaitFor(c.t, "any disk may fail", func() error {
		if _, page, _ := strings.Cut(c.all[0].get("/ui/"), "<main"); !strings.Contains(page, "Disks that may fail</dt><dd><b>1</b>") {
			return fmt.Errorf("%.2500s", page)
		}
		return nil
	})
}

// leadingDisk returns the disk with the leader of the metadata.
func (c layoutChaos) leadingDisk() (victim *machine, disk *loopDisk) {
	leads := regexp.MustCompile(`\nweed_metadata_leader 1`)
	testcluster.WaitFor(c.t, "the metadata has a leader", func() error {
		for i, master := range c.masters() {
			if !leads.Match(testcluster.Do(http.MethodGet, "http://"+master+"/metrics", "", s3Login).Body) {
				continue
			}
			victim = c.all[i%len(c.all)]
			starts := regexp.MustCompile(`advertised=`+master+` metaDir=(\S+)`).FindAllStringSubmatch(victim.Log(), -1)
			for _, disk = range c.disks[victim] {
				if len(starts) == 0 || strings.HasPrefix(starts[len(starts)-1][1], disk.dir+"/") { // only the end of the log is kept
					return nil
				}
			}
		}
		return errors.New("no master says so")
	})
	return victim, disk
}

// lose lets a fault happen to a disk, mostly the leader's, and then replaces that disk.
func (c layoutChaos) lose(random *rand.Rand, fault diskFault) {
	m, d := c.leadingDisk()
	if random.IntN(4) == 0 {
		d = c.disks[m][random.IntN(len(c.disks[m]))]
	}
	if fault.stopToBegin {
		m.Term()
		fault.begin(d)
		m.Restart()
		c.putObjects(m.s3, ackedBucket)
	}
	stopLoad := c.load.start(c.all, 2)
	defer stopLoad()
	began, heal := time.Now(), func() {}
	if !fault.stopToBegin {
		heal = fault.begin(d)
	}
	c.awaitShell(m, "disk.list")
	testcluster.WaitFor(c.t, "disk.list names the disk", func() error {
		out, _ := c.shell(m, "disk.list")
		if !regexp.MustCompile(regexp.QuoteMeta(d.dir) + ` .* (full|read-only|failed|missing)`).MatchString(out) {
			return errors.New(out)
		}
		return nil
	})
	named := time.Since(began)
	<-time.After(20*time.Second - named) // the fault lasts beyond the move of a seat, and the begin of the repairs
	pause := stopLoad()
	c.t.Logf("a disk %-13s longest pause %4.1f s, named after %4.1f s", fault.name+":", pause.Seconds(), named.Seconds())
	if pause > pauseGoal || ended(m.Server()) {
		c.t.Errorf("%s: the goal is a pause of %v, without an end of the server", fault.name, pauseGoal)
	}
	if !fault.stopToHeal {
		heal()
	}
	d.swap()
	testcluster.WaitFor(c.t, "the disk is replaced", func() error {
		if out, code := c.shell(m, "disk.replace "+d.dir); code != 0 {
			return errors.New(out)
		}
		return nil
	})
	c.awaitRestored()
}

// swap mounts an empty disk in the place of a disk that may be in use.
func (d *loopDisk) swap() {
	d.must(errors.Join(d.root.Close(), syscall.Unmount(d.dir, syscall.MNT_DETACH), os.Remove(d.image)))
	d.must(d.mountEmpty())
	d.openRoot()
}
