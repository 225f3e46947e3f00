//go:build integration

package testcluster_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weed/internal/test/testcluster"
)

// TestMachinesChaos lets each kind of fault happen to one of three machines, while clients of S3 and of the filer use a few names on conditions. Another
// client uploads large objects, and cancels some. All responses fit one order, and afterwards no chunk is lost or leaked.
// The log has the longest pause that each fault has caused.
func TestMachinesChaos(t *testing.T) {
	rounds(t, func(t *testing.T, seed uint64) {
		random, g := rand.New(rand.NewPCG(seed, 0)), newGround(t)
		c := machineChaos{newMachines(t, 3, g.place), g, random}
		objects, files := &objectWork{t: t, seed: seed, begun: time.Now()}, &objectWork{t: t, seed: seed, begun: time.Now()}
		for _, m := range c.all {
			c.join(m, "-filer.claimTime="+objectClaims.String())
			objects.addrs, files.addrs = append(objects.addrs, m.s3), append(files.addrs, m.filerAt)
		}
		c.putObjects(c.all[0].s3, objectBucket)
		c.awaitWell()
		objects.createVersioned()

		faults := map[string]func(*machine) (heal func()){"killed": c.kill, "stopped": c.stop, "wiped": c.wiped, "damaged": c.damage}
		if g.cut != nil {
			faults["cut off"] = c.cutOff
		}
		large := largeWork{map[string]bool{}}
		started := 0 // clients; each writes contents that no other client has
		for name, fault := range faults {
			victim, filerSeed := c.victim(), random.Uint64()
			ctx, stop := context.WithCancel(t.Context())
			var clients sync.WaitGroup
			for range 3 {
				started++
				number := objectClients + started
				clients.Go(func() { objects.run(ctx, number) })
			}
			clients.Go(func() { files.runOnFilers(ctx, filerSeed) })
			clients.Go(func() { large.run(ctx, objects.addrs, rand.New(rand.NewPCG(filerSeed, 3))) })
			progress := func(steps int64) {
				goal := objects.done.Load() + steps
				testcluster.WaitFor(t, "clients go on", func() error { return atLeast(objects.done.Load(), goal) })
			}
			progress(30)
			heal := fault(victim)
			t.Logf("%s: the other two served a PUT and a GET after %v", name, c.pause(victim).Round(10*time.Millisecond))
			heal()
			progress(30)
			stop()
			clients.Wait()
			c.awaitWell()
		}
		objects.judge(objects.list())
		files.judgeFiles()
		large.judge(t, c.all[0].s3)
		c.wantObjects(c.all[1].s3, objectBucket)
		c.awaitClean(c.all[2])
	})
}

type machineChaos struct {
	*machines
	ground *ground
	random *rand.Rand
}

// victim is mostly the machine that leads the metadata.
func (c machineChaos) victim() *machine {
	leader := slices.IndexFunc(c.all, func(m *machine) bool { return strings.Contains(m.get("/metrics"), "\nweed_metadata_leader 1") })
	if leader < 0 || c.random.IntN(4) == 0 {
		return c.all[c.random.IntN(len(c.all))]
	}
	return c.all[leader]
}

func (c machineChaos) others(victim *machine) []*machine {
	return slices.DeleteFunc(slices.Clone(c.all), func(m *machine) bool { return m == victim })
}

func (c machineChaos) kill(m *machine) func() {
	m.Kill()
	return func() { m.Restart() }
}

func (c machineChaos) stop(m *machine) func() {
	m.Signal(syscall.SIGSTOP)
	return m.Resume
}

func (c machineChaos) wiped(m *machine) func() {
	c.wipe(m)
	return func() { m.Restart() }
}

// damage flips a bit in the key of an object.
func (c machineChaos) damage(m *machine) func() {
	m.Term()
	path := filepath.Join(m.dir, "filer", "filer.db")
	image, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, bytes.ReplaceAll(image, []byte("medium"), []byte("mediul")), 0o600)
	}
	if err != nil || !bytes.Contains(image, []byte("medium")) {
		c.t.Fatalf("%s has nothing to damage: %v", path, err)
	}
	return func() { m.Restart() }
}

func (c machineChaos) cutOff(m *machine) func() {
	var heals []func()
	for _, other := range c.others(m) {
		heals = append(heals, c.ground.cut(m.at.Addr, other.at.Addr), c.ground.cut(other.at.Addr, m.at.Addr))
	}
	return func() {
		if a := s3Do(m.s3, http.MethodGet, objectBucket+"/small", ""); a.Status != http.StatusServiceUnavailable {
			c.t.Errorf("the machine that is cut off: %v", a.Err())
		}
		for _, heal := range heals {
			heal()
		}
	}
}

// pause returns how long it takes until both other machines have stored and served an object that needs volumes.
func (c machineChaos) pause(victim *machine) time.Duration {
	began := time.Now()
	var both sync.WaitGroup
	for i, m := range c.others(victim) {
		both.Go(func() {
			target, tick := fmt.Sprintf("%s/pause/%d", objectBucket, i), time.NewTicker(10*time.Millisecond)
			defer tick.Stop()
			for s3Do(m.s3, http.MethodPut, target, someObjects["/medium"]).Status != http.StatusOK || s3Do(m.s3, http.MethodGet, target, "").Status != http.StatusOK {
				if <-tick.C; time.Since(began) > testcluster.Patience {
					c.t.Errorf("%s does not serve", m.s3)
					return
				}
			}
		})
	}
	both.Wait()
	return time.Since(began)
}

// runOnFilers has three clients create, replace and read files. Each file's content is its own name for the checker.
func (w *objectWork) runOnFilers(ctx context.Context, seed uint64) {
	var clients sync.WaitGroup
	for number := range 3 {
		clients.Go(func() {
			random, tick := rand.New(rand.NewPCG(seed, uint64(number))), time.NewTicker(20*time.Millisecond)
			defer tick.Stop()
			for ; ctx.Err() == nil; <-tick.C {
				e := try{client: number, what: getObject}
				if random.IntN(2) == 0 {
					e.what, e.etag, e.absent = putObject, fmt.Sprintf("%016x", random.Uint64()), random.IntN(4) == 0
				}
				w.tryFile(w.addrs[random.IntN(len(w.addrs))], w.history(random.IntN(2)), e)
			}
		})
	}
	clients.Wait()
}

// tryFile records one request, and reports whether it got a response that says something.
func (w *objectWork) tryFile(addr string, h *objectHistory, e try) bool {
	method, headers := http.MethodGet, []string{s3Login}
	if e.what == putObject {
		method = http.MethodPut
	}
	if e.absent {
		headers = append(headers, "If-None-Match: *")
	}
	e.from = time.Since(w.begun)
	a := testcluster.Do(method, "http://"+addr+"/files/"+h.key, e.etag, headers...)
	e.to, e.say, e.verdict = time.Since(w.begun), fmt.Sprint(a.Status), objectDone
	switch failed := a.Status == 0 || a.Status >= 500; {
	case a.NeverSent(), failed && e.what == getObject:
		return false
	case failed:
		e.verdict = objectUnknown
	case a.Status == http.StatusPreconditionFailed:
		e.verdict = objectRefused
	case a.Status == http.StatusOK && e.what == getObject:
		e.etag = string(a.Body)
	case a.Status != http.StatusCreated && (a.Status != http.StatusNotFound || e.what != getObject):
		w.t.Errorf("%s %s: %v", method, h.key, a.Err())
	}
	h.add(e)
	return true
}

func (w *objectWork) judgeFiles() {
	w.t.Helper()
	for _, h := range w.all {
		for _, addr := range w.addrs {
			if !w.tryFile(addr, h, try{client: 3, what: getObject}) {
				w.t.Errorf("%s does not serve %s", addr, h.key)
			}
		}
		if err := h.check(); err != nil {
			w.t.Error(err)
		}
	}
}
