// Command scale measures one master, or three, with clusters that no single machine has: real masters, and volume servers that
// are played. Each of these has its own connections and reports with the code of the real one, obeys orders, falls silent and
// comes back; only the blobs are missing.
//
//	go run ./tools/scale -weed ./weed                          all sizes: takes 20 minutes, 6 GB of memory
//	go run ./tools/scale -weed ./weed -sizes 1000x100          one size
//
// It needs Linux, and as many open files as there are servers, twice.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "scale:", err)
		os.Exit(1)
	}
}

// options are those of one run.
type options struct {
	weed    string
	masters int
	pulse   time.Duration
	limit   time.Duration // of each wait
	idle    time.Duration // how long nothing happens
	verbose bool
	keep    bool
}

func run() error {
	var o options
	sizes := flag.String("sizes", "100x100,1000x100,3000x100,21x10000,10000x100", "comma list of clusters: servers x volumes on each")
	counts := flag.String("masters", "1,3", "comma list of how many masters")
	flag.StringVar(&o.weed, "weed", "./weed", "the binary to measure")
	flag.DurationVar(&o.pulse, "pulse", 5*time.Second, "time between two heartbeats")
	flag.DurationVar(&o.limit, "limit", 3*time.Minute, "how long a master may take for anything")
	flag.DurationVar(&o.idle, "idle", 30*time.Second, "how long to measure when nothing happens")
	flag.BoolVar(&o.verbose, "v", false, "say what goes on")
	flag.BoolVar(&o.keep, "keep", false, "keep the logs of the masters")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	for _, text := range strings.Split(*sizes, ",") {
		for _, count := range strings.Split(*counts, ",") {
			s := size{copies: 2}
			if _, err := fmt.Sscanf(text+" "+count, "%dx%d %d", &s.servers, &s.volumes, &o.masters); err != nil {
				return fmt.Errorf("-sizes=%s -masters=%s: %w", *sizes, *counts, err)
			}
			fmt.Printf("\n%d servers with %d volumes each, %d master(s)\n", s.servers, s.volumes, o.masters)
			if err := measure(ctx, o, s); err != nil {
				return err
			}
		}
	}
	return nil
}

// trial is one cluster under measurement.
type trial struct {
	options
	masters *masters
	fleet   *fleet
	lead    int // the master that leads
}

func measure(ctx context.Context, o options, s size) (err error) {
	dir, err := os.MkdirTemp("", "weed-scale-")
	if err != nil {
		return err
	}
	if o.keep {
		fmt.Println("  logs are in", dir)
	} else {
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	}
	t := &trial{options: o}
	// Repairs are to begin while they are watched.
	flags := []string{fmt.Sprintf("-pulseSeconds=%d", int(o.pulse.Seconds())), "-repairDelay=" + (3 * o.pulse).String()}
	if t.masters, err = newMasters(o.weed, dir, o.masters, flags...); err != nil {
		return err
	}
	defer func() { t.masters.stop() }()
	if t.fleet, err = newFleet(s, t.masters.addrs, o.pulse, 1<<30); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.fleet.close()) }()
	if err := t.masters.record(ctx, t.fleet); err != nil {
		return fmt.Errorf("put the cluster on record: %w", err)
	}
	if err := t.masters.start(); err != nil {
		return err
	}
	if err := t.await(ctx, "a leader", func() bool { return t.masters.leader() >= 0 }); err != nil {
		return err
	}
	t.fleet.start(o.pulse)
	if err := t.await(ctx, "all servers registered", t.all); err != nil {
		return err
	}
	// The restart comes when the masters have had the time to write a snapshot, which those of a real cluster have.
	for _, step := range []func(context.Context) error{t.rest, t.reports, t.restart, t.deaths} {
		if err := t.await(ctx, "a leader", func() bool { t.lead = t.masters.leader(); return t.lead >= 0 }); err != nil {
			return err
		}
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// await waits until something is done.
func (t *trial) await(ctx context.Context, what string, done func() bool) error {
	began := time.Now()
	told := began
	for !done() {
		if time.Since(began) > t.limit {
			return fmt.Errorf("not in %v: %s; %d of %d servers are registered", t.limit, what, t.fleet.taken(), len(t.fleet.servers))
		}
		if t.verbose && time.Since(told) > 5*time.Second {
			told = time.Now()
			fmt.Printf("    %v: %d of %d servers are registered\n", time.Since(began).Round(time.Second), t.fleet.taken(), len(t.fleet.servers))
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case err := <-t.fleet.errors:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (t *trial) all() bool { return t.fleet.taken() == len(t.fleet.servers) }

func (t *trial) say(what, format string, args ...any) {
	fmt.Printf("  %-48s %s\n", what, fmt.Sprintf(format, args...))
}

// restart kills all masters and starts them again.
func (t *trial) restart(ctx context.Context) error {
	t.masters.kill()
	for _, s := range t.fleet.servers {
		s.registered.Store(false)
	}
	began := time.Now()
	if err := t.masters.start(); err != nil {
		return err
	}
	err := t.await(ctx, "an assign", func() bool {
		for i := range t.masters.addrs {
			if t.masters.assign(i) == nil {
				return true
			}
		}
		return false
	})
	if err != nil {
		return err
	}
	first := time.Since(began)
	if err := t.await(ctx, "all servers registered after a restart", t.all); err != nil {
		return err
	}
	all := time.Since(began)
	if t.lead = t.masters.leader(); t.lead < 0 {
		return errors.New("there is no leader after a restart")
	}
	u, err := t.masters.usage(t.lead)
	t.say("restart: first assign, all servers registered", "%.1f s, %.1f s; %.1f s of CPU", first.Seconds(), all.Seconds(), u.cpu.Seconds())
	return err
}

// rest measures what the leader uses while nothing happens.
func (t *trial) rest(ctx context.Context) error {
	select {
	case <-time.After(2 * t.pulse): // until what the start has left is done
	case <-ctx.Done():
		return ctx.Err()
	}
	before, err := t.masters.usage(t.lead)
	if err != nil {
		return err
	}
	select {
	case <-time.After(t.idle):
	case <-ctx.Done():
		return ctx.Err()
	}
	after, err := t.masters.usage(t.lead)
	t.say("when nothing happens", "%.1f %% of a core; %d MB, %d open files", 100*float64(after.cpu-before.cpu)/float64(t.idle),
		after.peakBytes>>20, after.files)
	return err
}

// reports measures what people look at.
func (t *trial) reports(context.Context) error {
	before, err := t.masters.usage(t.lead)
	if err != nil {
		return err
	}
	began := time.Now()
	var bytes int64
	err = t.masters.get(t.lead, "/vol/status", func(body io.Reader) (err error) {
		bytes, err = io.Copy(io.Discard, body)
		return err
	})
	if err != nil {
		return err
	}
	status := time.Since(began)
	after, err := t.masters.usage(t.lead)
	if err != nil {
		return err
	}
	t.say("/vol/status", "%.1f s, %d MB; %d MB more memory", status.Seconds(), bytes>>20, (after.peakBytes-before.peakBytes)>>20)
	began = time.Now()
	out, err := t.masters.list(t.lead)
	if err != nil {
		t.say("volume.list", "fails: %.200s", err)
		return nil
	}
	t.say("volume.list", "%.1f s, %d lines", time.Since(began).Seconds(), out)
	return nil
}

const fullReports = "weed_master_full_heartbeats_total"

// deaths kills a twentieth of the servers, and starts them again.
func (t *trial) deaths(ctx context.Context) error {
	// Neighbours share their volumes. If they stopped together, nobody would be left to ask the master for anything.
	var victims []*server
	for i := range max(len(t.fleet.servers)/20, 1) {
		victims = append(victims, t.fleet.servers[20*i])
	}
	t.fleet.kill(ctx, victims)
	before, err1 := t.masters.metric(t.lead, fullReports)
	most, p99, err := t.watch(ctx, 6*t.pulse)
	after, err2 := t.masters.metric(t.lead, fullReports)
	if err := errors.Join(err1, err, err2); err != nil {
		return err
	}
	t.say("5 % of the servers stop: copyings, assign p99", "%.0f at most, %v", most, p99.Round(100*time.Microsecond))
	t.say("… others that had to register again", "%.0f", after-before)
	for _, s := range victims {
		s.start(rand.N(t.pulse))
	}
	if most, p99, err = t.watch(ctx, 6*t.pulse); err != nil {
		return err
	}
	t.say("they come back: copyings, assign p99", "%.0f at most, %v", most, p99.Round(100*time.Microsecond))
	return nil
}

// watch assigns for a time.
func (t *trial) watch(ctx context.Context, length time.Duration) (copyings float64, p99 time.Duration, err error) {
	var took []time.Duration
	for end := time.Now().Add(length); time.Now().Before(end); {
		for range 50 {
			began := time.Now()
			if err := t.masters.assign(t.lead); err != nil {
				return 0, 0, err
			}
			took = append(took, time.Since(began))
		}
		now, err := t.masters.metric(t.lead, "weed_master_copyings")
		if err != nil {
			return 0, 0, err
		}
		copyings = max(copyings, now)
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return 0, 0, ctx.Err()
		}
	}
	slices.Sort(took)
	return copyings, took[len(took)*99/100], nil
}
