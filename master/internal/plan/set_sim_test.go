package plan

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/test/seeded"
	"weed/internal/test/thin"
	"weed/internal/wire"
	"weed/master/state"
)

// A setBug breaks the invariant of docs/design/stripes.md with its number.
type setBug string

const (
	quorumIsEnough            setBug = "1: a row names a stripe of which k fragments are stored"
	keysAreOverwritten        setBug = "2: a put replaces a fragment"
	rowsShareAStripe          setBug = "3: the copy of an object shares its stripe"
	fragmentsMatchByOffset    setBug = "4: a rebuild matches fragments by their places in the logs"
	repairDeletesSkippedKeys  setBug = "5: a repair deletes the keys that too few columns have"
	computedBytesGoUnverified setBug = "6: computed bytes are sent unverified"
	ordinaryRequestsPass      setBug = "7: a column serves ordinary requests"
	putsIgnoreFences          setBug = "8: a column takes puts in any epoch and phase"
	silentSourcesSeemEmpty    setBug = "9: a rebuild goes on without k sources"
	formersGoUncompared       setBug = "9: a former column is deleted without a comparison"
	returnsGoUnnoticed        setBug = "the leader trusts a column that has come back"
	twinsSkipKeys             setBug = "10: a twin skips the keys that it can't compute"
	copiesGoUncounted         setBug = "10: the parity is deleted while a volume lacks a copy"
)

// setSim runs the planner, the state machine, the topology and the rules of package stripe, with real parity.
type setSim struct {
	rng                   *rand.Rand
	bug                   setBug
	scheme                state.Scheme
	narrows               bool                           // the masters choose the number of data columns
	schemes               map[blob.VolumeID]state.Scheme // of all sets that have ever existed
	now                   time.Time
	calm                  bool // nothing fails any more
	reshapes, wantsCopies bool // sets are reopened and dissolved in this history; they dissolve now
	err                   error
	seen                  map[string]int

	machine *state.Machine
	setLeader
	firsts []blob.VolumeID // of all sets that have ever existed
	late   []ColumnOrder

	holders []*simHolder
	doomed  map[wire.ColumnSource]bool // former columns that were reported as covered

	assigned            []*state.Set
	lastKey             blob.Key
	writes, rows, drops []*simStripe
}

func newSetSim(seed uint64, bug setBug, seen map[string]int) *setSim {
	w := &setSim{rng: rand.New(rand.NewPCG(seed, 1)), bug: bug, seen: seen, now: time.Unix(1e9, 0), machine: state.New(), doomed: map[wire.ColumnSource]bool{}}
	w.scheme = anyOf(w, []state.Scheme{{Data: 2, Parity: 1}, {Data: 2, Parity: 2}, {Data: 3, Parity: 2}, {Data: 4, Parity: 2}})
	for i := range w.scheme.Shards() + w.rng.IntN(3) {
		w.holders = append(w.holders, &simHolder{name: simName(i), life: 1, disk: simDisk{}})
	}
	w.reshapes, w.narrows, w.schemes = seed%2 == 1, seed%8/2 == 2, map[blob.VolumeID]state.Scheme{}
	w.elect()
	return w
}

func anyOf[T any](w *setSim, all []T) (one T) {
	if len(all) > 0 {
		one = all[w.rng.IntN(len(all))]
	}
	return one
}

func without[T comparable](all []T, one T) []T {
	return slices.DeleteFunc(all, func(other T) bool { return other == one })
}

func (w *setSim) failf(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf("%s%s", fmt.Sprintf(format, args...), w.describe())
	}
}

// describe lists the sets that are not at rest, with their columns.
func (w *setSim) describe() (text string) {
	for set := range w.machine.View().Sets() {
		f := w.facts(w.survey(), set.First)
		if o := DecideSet(f); o.IsAtRest() || w.bug != "" {
			continue
		}
		text += fmt.Sprintf("\n%s %v %v", set.Scheme, set.Columns, set.Twins)
		for _, r := range f.Reports {
			if c := w.holder(state.ServerID(r.Server)).disk[blob.VolumeID(r.ID)]; c != nil {
				text += fmt.Sprintf("\n%d on %s: epoch %d, phase %d, keys %d, damaged %d, skipped %d", r.ID, r.Server, c.Epoch, c.Phase,
					inOrder(c.fragments), inOrder(c.damaged), c.result.Skipped)
			}
		}
	}
	return text
}

// meanwhile is an event that may also come in the middle of a rebuild.
func (w *setSim) meanwhile() {
	switch h, n := anyOf(w, w.holders), w.rng.IntN(100); {
	case n < 30:
		w.write()
	case n < 48:
		w.drop()
	case n < 64:
		w.pulse()
	case n < 82:
		h.down = false
	case n < 85:
		h.down, h.life = true, h.life+1
	case n < 94:
		anyOf(w, []func(){w.read, w.read, w.confuse, w.copyRow, h.scrub})()
	default:
		anyOf(w, []func(){w.deleteRow, w.deleteRow, w.deleteRow, w.crashGateway, w.elect})()
	}
}

func (w *setSim) event() {
	switch n := w.rng.IntN(500); {
	case n < 2 && w.reshapes:
		w.wantsCopies = !w.wantsCopies
	case n < 3 && w.wantsCopies:
		w.loseRecords()
	case n < 15 && (w.reshapes || w.narrows):
		w.tendVolumes(anyOf(w, w.holders))
	case n < 220:
		w.meanwhile()
	case n < 420:
		w.advance()
	case n < 470:
		w.round()
	case n < 490:
		w.assign()
	case n < 496 && len(w.late) > 0:
		w.obey(anyOf(w, w.late))
	case n >= 496 && n < 499:
		anyOf(w, w.holders).draining = w.rng.IntN(2) == 0
	case n == 499 && w.rng.IntN(3) == 0:
		w.loseRecords()
	}
}

// harm loses a disk, brings an older disk back, or damages a fragment, unless that is more than the scheme promises to survive.
func (w *setSim) harm() {
	h := anyOf(w, w.holders)
	before := *h
	switch n := w.rng.IntN(5); {
	case n == 0:
		h.olderDisk = h.disk.clone()
	case n == 1:
		h.disk, h.olderDisk, h.life = simDisk{}, h.disk, h.life+1
	case n == 2 && h.olderDisk != nil:
		h.disk, h.olderDisk, h.life = h.olderDisk, h.disk, h.life+1
	default:
		h.disk = h.disk.clone()
		if c := h.disk[anyOf(w, inOrder(h.disk))]; c != nil && len(c.fragments) > 0 {
			key := anyOf(w, inOrder(c.fragments))
			f := c.fragments[key]
			f.Data = append([]byte{f.Data[0] + 1}, f.Data[1:]...)
			c.fragments[key] = f
		}
	}
	tooFew := func(s *simStripe) bool {
		// A repair may have stored a fragment before the gateway sends it, and that fragment counts only once.
		toCome := slices.DeleteFunc(slices.Clone(s.unsent), func(i int) bool {
			return w.has(s, s.set.Columns[i].Holder, s.set.VolumeID(i), s.set.Columns[i].Epoch)
		})
		return s.refused == 0 && min(w.kept(s), w.recorded(s))+len(toCome) < s.set.Scheme.Data
	}
	tooNarrow := func(first blob.VolumeID) bool {
		f := &SetFacts{Set: w.machine.View().SetOf(first)}
		return !w.isRemoved(first) && !w.hasDissolved(first) && (f.Set == nil || f.Set.Scheme.Data > f.count(func(i int) bool {
			c := w.holder(f.Set.Columns[i].Holder).disk[f.Set.VolumeID(i)]
			return f.isOrdinary(i) || c != nil && c.Epoch == f.Set.Columns[i].Epoch
		}))
	}
	if slices.ContainsFunc(w.rows, tooFew) || slices.ContainsFunc(w.writes, tooFew) || slices.ContainsFunc(w.firsts, tooNarrow) || w.overtaxes(before.disk) {
		*h = before
	}
}

// safely runs something that must not cost a live stripe any fragment.
func (w *setSim) safely(do func()) {
	before := make(map[*simStripe]int, len(w.rows))
	for _, s := range w.rows {
		before[s] = w.kept(s)
	}
	do()
	for _, s := range w.rows {
		for position := range s.set.Scheme.Data {
			if v, ok := w.machine.Volume(s.set.VolumeID(position)); ok && (!w.isInVolume(s, v.ID) || len(v.Members) <= w.scheme.Parity) {
				w.failf("the volume %d on %s lacks the stripe %d, or has too few members", v.ID, v.Members, s.key)
			}
		}
		if n := w.kept(s); !w.hasDissolved(s.set.First) && (n < max(before[s], s.set.Scheme.Data) || w.isRemoved(s.set.First)) {
			w.failf("the stripe %d had %d fragments, and has %d, or its set is deleted", s.key, before[s], n)
		}
	}
}

// errRestless does not count as the discovery of a planted bug, which has to harm data.
var errRestless = errors.New("the sets do not come to rest")

// settle ends all failures. The sets must then come to rest, with each live stripe in each column, and without former columns.
func (w *setSim) settle() {
	w.calm = true
	w.crashGateway()
	for _, h := range w.holders {
		h.down, h.draining = false, false
		h.scrub()
	}
	for turn := 0; w.err == nil; turn++ {
		for len(w.running) > 0 {
			w.safely(w.advance)
		}
		if turn%10 == 9 {
			w.collect()
			w.now = w.now.Add(recomparePulses * time.Second)
		}
		for _, h := range w.holders {
			w.tendVolumes(h)
		}
		if w.pulse(); w.round() {
			break
		}
		if turn == 100 {
			w.err = fmt.Errorf("%w%s", errRestless, w.describe())
		}
	}
	for _, s := range w.rows {
		if n := w.recorded(s); n < s.set.Scheme.Shards() && (n < s.set.Scheme.Data || !w.hasDissolved(s.set.First)) {
			w.failf("all seems well, but the stripe %d has only %d fragments", s.key, n)
		}
	}
	spare := 0
	for set := range w.machine.View().Sets() {
		spare -= len(set.Columns)
	}
	for _, h := range w.holders {
		for _, c := range h.disk {
			if !c.isOrdinary() {
				spare++
			}
		}
	}
	if spare != 0 {
		w.failf("%d columns too many are left", spare)
	}
	if w.calm = false; w.reshapes { // only a set at rest is reopened
		w.assign()
	}
}

func (w *setSim) run() error {
	for i := 1; i <= 1200 && w.err == nil; i++ {
		if w.safely(w.event); w.rng.IntN(30) == 0 {
			w.harm()
		}
		if i%400 == 0 {
			w.settle()
		}
	}
	return w.err
}

func TestSetSimulator(t *testing.T) {
	seen := map[string]int{}
	// The kept histories once failed.
	kept := []uint64{0, 137, 367, 1881, 2347, 731540, 948259671, 948261556, 890985596, 890987683, 31000617, 31003953, 31005569, 31006886, 41003882}
	ranDefault := seeded.Histories{Count: thin.Of(60), Kept: kept}.Run(t, func(t *testing.T, seed uint64) {
		if err := newSetSim(seed, "", seen).run(); err != nil {
			t.Error(err)
		}
	})
	wanted := []string{"write", "close", "rebuild", "complete", "discard", "removal", "lost records"}
	if thin.Stride == 1 { // these are rarer
		wanted = append(wanted, "renewal", "reopen", "narrow set", "dissolved set")
	}
	for _, what := range wanted {
		if ranDefault && seen[what] == 0 {
			t.Errorf("no history has a %s", what)
		}
	}
	t.Log(seen)
}

func TestSetSimulatorFindsPlantedBugs(t *testing.T) {
	thin.Omit(t)
	firstSeeds := map[setBug]uint64{formersGoUncompared: 666, putsIgnoreFences: 67, twinsSkipKeys: 255, copiesGoUncounted: 1487} // where a rare bug was last found. That only saves time
	for _, bug := range []setBug{quorumIsEnough, keysAreOverwritten, rowsShareAStripe, fragmentsMatchByOffset, repairDeletesSkippedKeys,
		computedBytesGoUnverified, ordinaryRequestsPass, putsIgnoreFences, silentSourcesSeemEmpty, formersGoUncompared, returnsGoUnnoticed,
		twinsSkipKeys, copiesGoUncounted} {
		t.Run(string(bug), func(t *testing.T) {
			for seed := firstSeeds[bug]; seed < 2000; seed++ {
				if err := newSetSim(seed, bug, map[string]int{}).run(); err != nil && !errors.Is(err, errRestless) &&
					newSetSim(seed, "", map[string]int{}).run() == nil {
					t.Logf("seed %d: %v", seed, err)
					return
				}
			}
			t.Error("the bug is not found")
		})
	}
}
