package replica

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/replica/link"
	"weed/replication"
	"weed/storage"
)

// cable hands frames to another node at once. There are no appends with bytes.
type cable struct {
	from replication.Server
	to   *Set
}

func (w *cable) Send(_ replication.Server, frames ...link.Frame) {
	for _, f := range frames {
		w.to.Receive(w.from, f)
	}
}

// refusing are masters that change nothing.
type refusing struct{}

func (refusing) Configure(context.Context, blob.VolumeID, replication.Config) (replication.Config, error) {
	return replication.Config{}, errors.New("refused")
}

// BenchmarkIdleVolumes measures what replicated volumes cost that nobody uses: the share of a core, for two servers.
func BenchmarkIdleVolumes(b *testing.B) {
	for _, n := range []int{100, 5000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			names := []replication.Server{"a", "b"}
			sets := make([]*Set, 2)
			wires := []*cable{{from: "a"}, {from: "b"}}
			began := time.Now()
			for i, name := range names {
				store, err := storage.OpenStore(vfs.NewMem(), []storage.Directory{{Path: "/d", MaxVolumes: n}}, storage.Config{})
				if err != nil {
					b.Fatal(err)
				}
				sets[i] = NewSet(store, Config{Self: name, Links: wires[i], Masters: refusing{}})
				b.Cleanup(func() { _ = sets[i].Close() })
			}
			wires[0].to, wires[1].to = sets[1], sets[0]
			for _, set := range sets {
				done := make(chan struct{})
				go func() { defer close(done); set.Run(b.Context()) }()
				b.Cleanup(func() { <-done })
			}
			for id := range n {
				for _, set := range sets {
					v, err := set.Create(blob.VolumeID(id+1), "", blob.Placement{}, blob.TTL{})
					if err == nil {
						_, err = set.Join(v, &replication.Config{Epoch: 1, Primary: names[id%2], Members: names, Copies: 2})
					}
					if err != nil {
						b.Fatal(err)
					}
				}
			}
			b.Logf("%d volumes were made in %v", 2*n, time.Since(began))
			resting := func() (count int) {
				for _, set := range sets {
					for _, v := range *set.volumes.Load() {
						if !v.Member().needsTick(set.now()) {
							count++
						}
					}
				}
				return count
			}
			for tick := time.NewTicker(10 * time.Millisecond); resting() < 2*n; <-tick.C {
			}
			b.Logf("they rest after %v", time.Since(began))
			began, spent := time.Now(), cpuTime(b)
			for b.Loop() {
				<-time.After(time.Second)
			}
			b.ReportMetric(100*float64(cpuTime(b)-spent)/float64(time.Since(began))/2, "%core/server")
		})
	}
}

// cpuTime is what the process has used, user and system.
func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
