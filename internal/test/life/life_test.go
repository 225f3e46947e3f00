//go:build integration && linux

package life

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weed/internal/task/pause"
	"weed/internal/test/loopdisk"
	"weed/internal/test/testcluster"
)

var (
	minutes = flag.Int("life.minutes", 5, "the length of each life")
	seed    = flag.Uint64("life.seed", 0, "the seed of the steps; 0 takes the seed of the run")
	replay  = flag.String("life.steps", "", "a `file` with the steps to replay")
	binary  = flag.String("life.weed", "", "the `binary` to test, instead of the source")
	release = flag.String("life.release", "", "the `binary` of the last release, with which some lives begin")
	dryRun  = flag.Bool("life.print", false, "only print the steps")

	// The defaults allow for a machine that is busy with other tests. "make life" gives tighter bounds.
	noticeTime   = flag.Duration("life.notice", 30*time.Second, "how long a request may keep failing while weed status is green")
	failoverTime = flag.Duration("life.failover", patience, "how long requests may fail after a fault that the store survives")
)

//go:embed testdata/scrub.life
var scrubLife string

//go:embed testdata/full.life
var fullLife string

//go:embed testdata/metadata.life
var metadataLife string

//go:embed testdata/identity.life
var identityLife string

//go:embed testdata/word.life
var wordLife string

//go:embed testdata/narrow.life
var narrowLife string

func TestMain(m *testing.M) {
	if len(os.Args) < 2 || os.Args[1] != rowCounter {
		testcluster.Main(m)
	} else if err := printRows(context.Background(), os.Args[2:]); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// TestReplay runs the steps of -life.steps. Without that flag it runs a short life with fixed steps.
func TestReplay(t *testing.T) {
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	text, err := os.ReadFile(cmp.Or(*replay, "testdata/short.life"))
	if err != nil {
		t.Fatal(err)
	}
	live(t, cmp.Or(*seed, 1), parseSteps(string(text)))
}

func parseSteps(text string) (steps []string) {
	for line := range strings.Lines(text) {
		if line, _, _ = strings.Cut(line, "#"); strings.TrimSpace(line) != "" {
			steps = append(steps, strings.TrimSpace(line))
		}
	}
	return steps
}

// Every step can be told, and nothing else is told. So no step is dead, and no life ends with a step that nobody knows.
func TestStoriesUseAllSteps(t *testing.T) {
	told := map[string]bool{}
	for n := range uint64(300) {
		layout := layouts[int(n)%len(layouts)]
		steps := tell(n, layout, 5*time.Minute, true)
		if !slices.Equal(steps, tell(n, layout, 5*time.Minute, true)) {
			t.Fatalf("the seed %d gives two stories", n)
		}
		encodes := slices.Contains(steps, "flag -erasure=auto") || slices.Contains(steps, "flag -survive=2")
		if encodes && !slices.Contains(steps, "stripes") {
			t.Errorf("the seed %d has erasure coding, and does not require a stripe", n)
		}
		for _, step := range steps {
			verb := strings.Fields(step)[0]
			if told[verb] = true; verbs[verb] == nil {
				t.Fatalf("the seed %d has the unknown step %q", n, step)
			}
		}
	}
	for _, step := range parseSteps(scrubLife + fullLife + metadataLife + identityLife + wordLife + narrowLife) {
		told[strings.Fields(step)[0]] = true
	}
	for verb := range verbs {
		if !told[verb] {
			t.Errorf("no story has the step %s", verb)
		}
	}
}

// patience is how long anything may take that should happen at once, on a busy machine.
const patience = 90 * time.Second

// A life is the state of a test. Its methods run on the goroutine of the test, except violate.
type life struct {
	t      *testing.T
	ctx    context.Context // ends with the first violation
	fail   context.CancelCauseFunc
	random *rand.Rand
	dir    string // for disks and secrets
	logs   string // stays after a failure

	network            *testcluster.Network
	operator           testcluster.Node
	binary, toolBinary string
	everyMachine       []*machine
	diskSize           string // of the disks that are added

	home, mirror  *store
	clients       *clients
	backups       *backups
	shelved       *disk
	ballast       []*item
	small         []*item
	writesStripes bool                 // as the step "stripes" or "unstriped" has last shown
	largeFiles    []int64              // the sizes of the copies of filer.db before the small objects were deleted
	advised       map[string]time.Time // since when weed status prints each command
	background    sync.WaitGroup
}

func live(t *testing.T, seed uint64, steps []string) {
	network := testcluster.NewNetwork(t)
	l := &life{t: t, random: rand.New(rand.NewPCG(seed, 1)), dir: t.TempDir(), network: network, operator: network.Add(), binary: *binary, diskSize: "600M"}
	if l.binary == "" {
		l.binary = testcluster.Binary(t)
	}
	var err error
	l.logs, err = os.MkdirTemp("", "weed-life-")
	l.must(err)
	l.ctx, l.fail = context.WithCancelCause(t.Context())
	l.toolBinary, l.home = l.binary, l.newStore("home")
	done := 0
	defer func() { l.end(steps[:min(done+1, len(steps))]) }()
	for began := time.Now(); done < len(steps) && l.ctx.Err() == nil; done++ {
		t.Logf("%s %4.0f s: %s", time.Now().Format(time.TimeOnly), time.Since(began).Seconds(), steps[done])
		words := strings.Fields(steps[done])
		if verbs[words[0]] == nil {
			t.Fatalf("there is no step %s", words[0])
		}
		verbs[words[0]](l, words[1:])
	}
}

// end stops all that runs, so that the disks can be unmounted.
func (l *life) end(steps []string) {
	l.fail(errors.New("see the test's output"))
	for _, m := range l.everyMachine {
		m.signal(syscall.SIGKILL)
		for _, d := range m.disks {
			if d.fault == "freeze" {
				d.repair()
			}
		}
	}
	l.background.Wait()
	if !l.t.Failed() {
		l.t.Log(l.clients.summary())
		l.must(os.RemoveAll(l.logs))
		return
	}
	file, text := filepath.Join(l.logs, "steps.life"), strings.Join(steps, "\n")+"\n"
	l.must(os.WriteFile(file, []byte(text), 0o600))
	// The failure is kept with the logs, and comes last, because a long output is often cut.
	l.must(os.WriteFile(filepath.Join(l.logs, "failure.txt"), fmt.Appendln(nil, context.Cause(l.ctx)), 0o600))
	l.t.Logf("The steps were:\n%sThe logs are in %s. To replay: make life LIFE_STEPS=%s\nThe failure: %.400v", text, l.logs, file, context.Cause(l.ctx))
}

func (l *life) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// violate ends the life, because one of its four checks has failed.
func (l *life) violate(check, format string, args ...any) {
	l.t.Helper()
	failure := fmt.Errorf("%s: %s", check, fmt.Sprintf(format, args...))
	l.t.Error(failure)
	l.fail(fmt.Errorf("%s %w", time.Now().Format("15:04:05.000"), failure))
}

// await is require for the check "recovery".
func (l *life) await(what string, limit time.Duration, condition func() error) {
	l.t.Helper()
	l.require("recovery", what, limit, condition)
}

// require fails a check unless condition returns nil, at the latest in the first attempt that begins after the limit.
func (l *life) require(check, what string, limit time.Duration, condition func() error) {
	l.t.Helper()
	const reportEvery = 30 * time.Second
	for end, report := time.Now().Add(limit), time.Now().Add(reportEvery); ; {
		began := time.Now()
		err := condition()
		if err == nil {
			return
		}
		if time.Now().After(report) {
			report = time.Now().Add(reportEvery)
			l.t.Logf("still waiting until %s: %.600v", what, err)
		}
		// A rest as long as the look leaves the processors to the servers.
		if !pause.For(l.ctx, min(max(time.Since(began), 200*time.Millisecond), time.Second)) {
			l.t.FailNow()
		}
		if began.After(end) {
			l.violate(check, "%s: not after %v: %.4000v", what, limit, err)
			l.t.FailNow()
		}
	}
}

// verbs are the first words of the steps.
var verbs = map[string]func(l *life, args []string){
	"add": (*life).add, "remove": (*life).remove, "install": (*life).install, "flag": (*life).addFlag, "postgres": (*life).usePostgres,
	"start": onMachine(func(l *life, m *machine) { l.home.start(m) }), "stop": onMachine((*life).stop), "move": onMachine((*life).move),
	"clients": (*life).startClients, "wait": (*life).wait, "rest": (*life).rest, "shards": (*life).addShards, "large": onDisk((*life).addLargeVolume),
	"stripes": (*life).addStripes, "unstriped": (*life).addUnstriped,

	"kill": onMachine((*life).kill), "powercut": (*life).cutPower, "pause": onMachine((*life).pause), "cut": onMachine((*life).cut),
	"resume": onMachine((*life).resume), "fill": diskFault("fill", (*loopdisk.Disk).Fill), "freeze": diskFault("freeze", (*loopdisk.Disk).Freeze),
	"fail": diskFault("fail", (*loopdisk.Disk).Fail), "unmount": diskFault("unmount", (*loopdisk.Disk).Unmount), "repair": onDisk((*life).repair),
	"flip": (*life).flip, "rot": onDisk((*life).rot), "snapshot": onDisk((*life).snapshot), "rollback": onDisk((*life).rollBack),
	"sector": (*life).breakSector, "clock": (*life).bootWithWrongClock,
	"trial": onMachine((*life).tryBackupAt), "stranger": onMachine((*life).tryStrangersDisk), "shelve": (*life).shelve, "unshelve": (*life).unshelve,
	"copy": (*life).tryCopy,

	"shell": (*life).runShell, "synced": onMachine((*life).awaitSynced), "swap": onDisk((*life).swap), "replace": onDisk((*life).replace),
	"drain": onDisk((*life).drain), "forget": (*life).forget, "secret": (*life).changeSecret, "migrate": (*life).migrate,
	"backup": (*life).backUp, "restore": (*life).restore, "rewind": (*life).rewind, "recover": onMachine((*life).recoverStore),
	"mirror": (*life).startMirror, "promote": (*life).promote, "outage": (*life).loseMirror, "failover": (*life).failOver, "attack": (*life).attack,

	"margin": (*life).awaitMargin, "serve": (*life).serve, "settle": (*life).settle, "losses": (*life).acceptLosses,
	"exercise": (*life).exercise, "churn": (*life).churn,

	"size": (*life).setDiskSize, "ballast": (*life).addBallast, "shed": (*life).shedBallast, "above": (*life).checkAbove, "twin": (*life).restoreTwin,
	"small": (*life).addSmall, "clear": (*life).clearSmall, "copying": (*life).awaitCopying, "shrunk": (*life).awaitShrunk,
}

func (l *life) machine(name string) *machine {
	i := slices.IndexFunc(l.home.machines, func(m *machine) bool { return m.name == name })
	if i < 0 {
		l.t.Fatalf("there is no machine %s", name)
	}
	return l.home.machines[i]
}

func (l *life) disk(name string) *disk {
	m := l.machine(name[:1])
	i := slices.IndexFunc(m.disks, func(d *disk) bool { return d.name == name })
	if i < 0 {
		l.t.Fatalf("there is no disk %s", name)
	}
	return m.disks[i]
}

func onMachine(do func(*life, *machine)) func(*life, []string) {
	return func(l *life, args []string) { do(l, l.machine(args[0])) }
}

func onDisk(do func(*life, *disk)) func(*life, []string) {
	return func(l *life, args []string) { do(l, l.disk(args[0])) }
}

func (l *life) wait(args []string) {
	length, err := time.ParseDuration(args[0])
	l.must(err)
	pause.For(l.ctx, length)
}
