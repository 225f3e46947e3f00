// Command bench measures what the project promises about speed and memory, with real processes on this
// machine, and prints one line a promise: what was measured, and what it must be.
//
// It starts the `weed` binary given with -weed, drives it with wrk, and reads the processor time of each
// server from /proc. Processor time per request is what counts: it hardly depends on what else the machine
// does. Rates are compared only with rates of the same run, taken in turns.
//
//	go run ./tools/bench -weed ./weed                 everything
//	go run ./tools/bench -weed ./weed -only put,reads   parts
//	go run ./tools/bench -weed ./weed -against ./old  what requests cost with two binaries
//
// It needs Linux, wrk, and for the comparison with nginx also nginx; both are Debian packages. A single server
// is compared with MinIO, Garage and SeaweedFS. The parts objects and stream run in namespaces of their own, and need unshare,
// ip and MinIO. The parts spinning* model disks with tools/slowdisk. They need root, FUSE, loop
// devices and mkfs.ext4, and run from the root of the repository. The parts scale-* need the same, and control groups.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// bench is one run.
type bench struct {
	ctx      context.Context
	weed     string // the binary
	dir      string // scratch, removed at the end
	duration time.Duration
	rounds   int
	blobs    int // of the random read
	children []*process
	entries  int    // of the large bucket
	names    int    // of the largest metadata store
	millions string // replaces the sizes of the scale parts
	memoryMB int    // of a store in scale-names
	largeMB  int    // of the object of one stream
	failed   int
	rows     rows // for the manual

	garage    string // the binary of Garage
	minio     string // the binary of MinIO
	seaweedfs string // the binary of SeaweedFS
	against   string // another binary of weed
	fsync     string // of volume servers in a comparison with that
}

// A part measures one promise or a few that share a set-up.
type part struct {
	name string
	run  func(*bench) error
}

var parts = []part{
	{"put", (*bench).cpuOfPutAndGet},
	{"reads", (*bench).randomReads},
	{"secret", (*bench).protection},
	{"erasure-reads", (*bench).erasureReads},
	{"encryption", (*bench).s3Encrypted},
	{"backup", (*bench).backups},
	{"import", importFromMinIO},
	{"cluster", (*bench).cpuOfCluster},
	{"stores", (*bench).againstStores},
	{"disks", fourDisks},
	{"idle", idleCPU},
	isolated("objects", isolatedBench.largeObjects),
	isolated("stream", isolatedBench.oneStream),
	asRoot("spinning", isolatedBench.spinningDisks),
	asRoot("spinning-four", isolatedBench.spinningFour),
	asRoot("spinning-background", isolatedBench.backgroundWork),
	asRoot("spinning-survive", isolatedBench.spinningSurvive),
	asRoot("spinning-stripes", isolatedBench.spinningStripes),
	asRoot("rough-days", isolatedBench.roughDays),
	asRoot("survive-one", isolatedBench.surviveOne),
	asRoot("steady-one", oneRetention.compare),
	asRoot("steady-two", twoRetentions.compare),
	asRoot("steady-random", randomOverwrites.compare),
	asRoot("spinning-rebuild", isolatedBench.spinningRebuild),
	isolated("stripes", isolatedBench.flashStripes),
	asRoot("spinning-metadata", isolatedBench.spinningMetadata),
	{"small-puts", (*bench).smallPuts},
	isolated("small-space", isolatedBench.smallSpace),
	asRoot("spinning-deletion", isolatedBench.massDeletion),
	{"growth", (*bench).growEmbedded},
	{"postgres-growth", (*bench).growPostgres},
}

func main() {
	work := run
	if addr := os.Getenv(bareServerEnv); addr != "" {
		work = func() error { return serveBare(addr) }
	}
	if err := work(); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run() (err error) {
	b := &bench{rows: rows{}}
	only := flag.String("only", "", "comma list of parts to run; all but scale-names, scale-upkeep and scale-blobs by default")
	dir := flag.String("dir", "", "scratch directory on the disk to measure; a new temporary one by default")
	flag.StringVar(&b.weed, "weed", "./weed", "the binary to measure")
	flag.DurationVar(&b.duration, "duration", 5*time.Second, "how long each load lasts")
	flag.IntVar(&b.rounds, "rounds", 3, "rounds of a comparison; medians are printed")
	flag.IntVar(&b.blobs, "blobs", 200_000, "blobs of the random read")
	flag.IntVar(&b.entries, "entries", 1_000_000, "objects of the large bucket")
	flag.IntVar(&b.names, "names", 10_000_000, "objects of the largest metadata store; it is measured at a tenth of that, too")
	flag.StringVar(&b.millions, "millions", "", "comma list of the sizes at which the parts scale-* measure, in millions; each has two sizes by default")
	flag.IntVar(&b.memoryMB, "memoryMB", 2048, "MiB of memory and page cache that the store of scale-names gets")
	flag.IntVar(&b.largeMB, "largeMB", 1024, "MiB of the object of one stream; a round with objects of 16 MiB moves half of that")
	flag.StringVar(&b.garage, "garage", "garage", "the binary of Garage, which a single server is compared with")
	flag.StringVar(&b.minio, "minio", "minio", "the binary of MinIO, which a single server is compared with")
	flag.StringVar(&b.seaweedfs, "seaweedfs", "", "the binary of SeaweedFS, which a single server is compared with; no default, because it is named weed, too")
	flag.StringVar(&b.against, "against", "", "an older binary: measure nothing but what requests cost with it and with -weed, in turns")
	flag.StringVar(&b.fsync, "fsync", "never", "the sync policy of volume servers with -against")
	page := flag.String("page", "", "the manual's page with the figures: run the parts that its tables need, or those of -only, and write the figures into it")
	flag.Parse()
	measured := measurement{rows: b.rows, whole: *only == ""}
	if *page != "" {
		if measured.stamp, err = describeRun(b.weed); err != nil {
			return err
		}
		*only = cmp.Or(*only, pageParts)
	}
	if *only != "" {
		parts = append(parts, scaleParts...)
	}
	if b.against != "" {
		parts = []part{{"s3", (*bench).compareS3}, {"volumes", (*bench).compare}}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	b.ctx = ctx
	if _, err := exec.LookPath("wrk"); err != nil && !strings.HasPrefix(*only, "scale-") {
		return fmt.Errorf("wrk is needed: apt-get install wrk")
	}
	if b.dir, err = os.MkdirTemp(*dir, "weed-bench-"); err != nil {
		return err
	}
	defer func() {
		b.stopAll()
		if e := os.RemoveAll(b.dir); err == nil {
			err = e
		}
	}()
	announce := fmt.Printf
	if os.Getenv(insideEnv) != "" { // the parent has said it
		announce = func(string, ...any) (int, error) { return 0, nil }
	}
	_, _ = announce("machine: %s, %d CPUs, %s %s/%s\n", cpuName(), runtime.NumCPU(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
	for _, p := range parts {
		if *only != "" && !slices.Contains(strings.Split(*only, ","), p.name) {
			continue
		}
		_, _ = announce("\n%s\n", p.name)
		if err := b.inScratch(func() error { return p.run(b) }); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	if *page != "" { // the manual has the figures as they are, whatever the goals
		return measured.write(*page)
	}
	if b.failed > 0 {
		return fmt.Errorf("%d figures are not what they must be", b.failed)
	}
	return nil
}

// atMost prints a figure with its upper bound.
func (b *bench) atMost(what string, value, bound float64, unit string) {
	b.verdict(what, value, "at most", bound, unit, value <= bound)
}

// ratio prints how many times better something is, with its lower bound.
func (b *bench) ratio(what string, value, bound float64) {
	b.verdict(what, value, "at least", bound, "x", value >= bound)
}

func (b *bench) verdict(what string, value float64, relation string, bound float64, unit string, ok bool) {
	mark := "ok"
	if !ok {
		mark = "MISSED"
		b.failed++
	}
	fmt.Printf("  %-72s %9.2f %-6s %s %g: %s\n", what, value, unit, relation, bound, mark)
}

func (b *bench) note(what string, value float64, unit string) {
	fmt.Printf("  %-72s %9.2f %s\n", what, value, unit)
}

func median(values []float64) float64 {
	s := slices.Clone(values)
	slices.Sort(s)
	return s[len(s)/2]
}

func cpuName() string {
	text, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return "unknown processor"
	}
	for line := range strings.SplitSeq(string(text), "\n") {
		if name, ok := strings.CutPrefix(line, "model name"); ok {
			return strings.TrimSpace(strings.TrimLeft(name, "\t :"))
		}
	}
	return "unknown processor"
}
