//go:build integration && long

package testcluster_test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"time"

	"weed/internal/test/seeded"
	"weed/internal/test/testcluster"
)

const (
	erasureClients = 4
	erasureBlobs   = 400
)

// TestErasureChaos wipes any two of six volume servers, at any step of vacuum and encoding, while clients read, delete and overwrite
// blobs of a 4+2 volume. All answers for a blob fit one order, and the volume becomes whole again by itself.
func TestErasureChaos(t *testing.T) {
	t.Parallel()
	seed := cmp.Or(*chaosSeed, seeded.Seed())
	for began := time.Now(); ; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { erasureRound(t, seed) })
		if time.Since(began).Minutes() >= *chaosMinutes || t.Failed() {
			return
		}
	}
}

func erasureRound(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	c := testcluster.New(t)
	// Garbage gathers within seconds, so the volume is vacuumed and encoded again and again.
	c.StartMasters(3, "-erasure=4+2", "-erasure.after=3s", "-garbageThreshold=0.2", "-repairDelay=2s")
	for range 6 {
		c.StartVolume("-max=20")
	}
	names := storeCodedFiles(t, c, "002")
	b := newBlobs(t, c, "hot", "002")
	l := &registerLoad{t: t, c: c, volumes: []*blobs{b}, began: time.Now()}
	for range erasureBlobs {
		l.put(erasureClients, b.fresh(), b.members[0], nil, testcluster.Patience)
	}
	whole := func() {
		t.Helper()
		waitCoded(t, c.Volumes, names.volume, 4, 2)
		waitCoded(t, c.Volumes, b.volume, 4, 2)
	}
	whole()

	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for i := range erasureClients {
		clients.Go(func() { l.useCoded(ctx, i, rand.New(rand.NewPCG(seed, uint64(1+i)))) })
	}
	faults := 6
	if *chaosMinutes == 0 {
		faults = 1
	}
	for range faults {
		erasureFault(t, c, b.volume, random)
		whole()
	}
	stop()
	clients.Wait()

	whole()
	l.takesPuts(b)
	l.readEverywhere()
	names.wantAll()
	for _, h := range b.used {
		if err := h.check(); err != nil {
			t.Error(err)
		}
	}
	for _, v := range c.Volumes {
		testcluster.WaitFor(t, "no unfinished file is left", func() error {
			if left := append(files(t, v.Dir, "*.part"), files(t, v.Dir, "*.backup")...); len(left) > 0 {
				return fmt.Errorf("%s has %v", v.Addr, left)
			}
			return nil
		})
	}
	t.Logf("-chaos.seed=%d: %d done, %d failed, %d unknown", seed, l.counts[done].Load(), l.counts[failed].Load(), l.counts[unknown].Load())
}

// erasureFault wipes two volume servers. It may have a vacuum begin just before, and kill a third server or the leader as well.
func erasureFault(t *testing.T, c *testcluster.Cluster, volume string, random *rand.Rand) {
	leader := c.WaitLeader(c.Masters...)
	var vacuum sync.WaitGroup
	defer vacuum.Wait()
	if random.IntN(2) == 0 {
		vacuum.Go(func() {
			testcluster.Do(http.MethodGet, leader.URL("/vol/vacuum?garbageThreshold=0.001&volumeId="+volume), "")
		})
	}
	<-time.After(time.Duration(random.IntN(1<<random.IntN(12))) * time.Millisecond) // the moment of the fault, not a wait for anything
	order := random.Perm(len(c.Volumes))
	down := []*testcluster.Server{c.Volumes[order[0]], c.Volumes[order[1]]}
	replaceDisk(t, down[0])
	replaceDisk(t, down[1])
	if also := []*testcluster.Server{nil, nil, leader, c.Volumes[order[2]]}[random.IntN(4)]; also != nil {
		also.Kill()
		down = append(down, also)
		t.Logf("%s is killed", also.Addr)
	}
	t.Logf("%s: %s and %s are wiped", time.Now().Format(time.StampMilli), down[0].Addr, down[1].Addr)
	for _, s := range down {
		<-time.After(time.Duration(random.IntN(2500)) * time.Millisecond) // the length of the fault
		s.Restart()
	}
}

// useCoded lets a client work on all blobs of the volume until ctx ends. It mostly reads, so that many blobs stay in shards.
func (l *registerLoad) useCoded(ctx context.Context, client int, random *rand.Rand) {
	all := l.volumes[0].used
	for pause := time.NewTicker(10 * time.Millisecond); ctx.Err() == nil; <-pause.C {
		h, at, master := all[random.IntN(len(all))], l.c.Volumes[random.IntN(len(l.c.Volumes))], l.c.Masters[random.IntN(len(l.c.Masters))]
		switch dice := random.IntN(50); {
		case !h.begin(mostEvents, mostUnknowns):
		case dice == 0:
			l.remove(client, h, at, master, 20*time.Second)
		case dice < 3:
			l.put(client, h, at, master, 20*time.Second)
		default:
			l.get(client, h, at, l.viaMaster(random), 5*time.Second)
		}
	}
}
