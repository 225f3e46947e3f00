package space

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"weed/internal/test/seeded"
	"weed/internal/wire"
)

// schemes are those of -survive=2 on one machine.
var schemes = []Layout{{8, 6, 8}, {6, 4, 6}, {5, 3, 5}, {4, 2, 4}, Copies(3, 1)}

func accountOf(spare ...uint64) *Account {
	var servers []Server
	for i, bytes := range spare {
		servers = append(servers, Server{Name: fmt.Sprint(i), Machine: "m", Disks: []wire.Disk{{Dir: fmt.Sprint("/", i), SpareBytes: bytes}}})
	}
	return NewAccount(servers, 0, false)
}

func TestWhatFits(t *testing.T) {
	for _, c := range []struct {
		disks []uint64
		want  int64
	}{
		{[]uint64{500, 500, 500, 500, 500}, 1500},
		{[]uint64{500, 500, 500, 500, 500, 48}, 4*48 + 3*452},
		{[]uint64{200, 400, 800, 800, 1600}, 3*200 + 2*200 + 400},
		{[]uint64{100, 100, 100, 100, 100, 100, 100, 100, 100}, 675},
		{[]uint64{900, 900}, 0},
	} {
		if got := accountOf(c.disks...).Forecast(schemes); got.InPlace != c.want || got.Balanced != c.want {
			t.Errorf("%v: %+v, want %d", c.disks, got, c.want)
		}
	}
}

func TestMachinesBoundWhatFits(t *testing.T) {
	var p Pool
	for machine, disks := range []int{6, 2, 2} {
		for range disks {
			p.Add(machine, 100)
		}
	}
	l := Layout{Pieces: 6, Data: 4, PerMachine: 2}
	if got, surplus := p.Fits(l), p.Surpluses(l); got != 400 || surplus[0].Rank(0) != 1 || surplus[9].Rank(0) != 0 {
		t.Errorf("%d bytes fit, with the surpluses %v", got, surplus)
	}
}

func TestOneMoreDiskNeverLowersTheForecast(t *testing.T) {
	rng := rand.New(rand.NewPCG(seeded.Seed(), 0))
	for range 300 {
		var disks []uint64
		var before int64
		for range 12 {
			disks = append(disks, 1+rng.Uint64N(1<<(20+rng.IntN(8))))
			now := accountOf(disks...).Forecast(schemes).InPlace
			if now < before-int64(len(disks)) { // each layout may leave a byte
				t.Fatalf("%v: %d bytes fit, and %d without the last disk", disks, now, before)
			}
			before = now
		}
	}
}

func TestForecastCountsWhatComesBack(t *testing.T) {
	onAll := func(bytes uint64) (pieces []Piece) {
		for i := range 5 {
			pieces = append(pieces, Piece{fmt.Sprint(i), bytes})
		}
		return pieces
	}
	for name, c := range map[string]struct {
		count             func(*Account)
		inPlace, balanced int64
	}{
		"a full store with a new disk": {func(a *Account) { a.Keep(1800, 0, onAll(600)) }, 0, 400},
		"a third is garbage":           {func(a *Account) { a.Keep(1200, 600, onAll(600)) }, 800, 1067},
		"copies become shards":         {func(a *Account) { a.Rewrite(1000, onAll(600)) }, 1400, 1400},
		"more parity does not fit":     {func(a *Account) { a.Rewrite(2500, onAll(600)) }, -100, -100},
	} {
		a := accountOf(0, 0, 0, 0, 0, 600)
		c.count(a)
		if got := a.Forecast(schemes); got.InPlace != c.inPlace || got.Balanced != c.balanced {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestReserveIsLentUpToTheNextStep(t *testing.T) {
	full := Free{Spare: 0, Work: 1500, Volume: 1000}
	for name, c := range map[string]struct {
		free  Free
		bytes int64
		want  bool
	}{
		"a vacuum still fits":            {full, 500, true},
		"it would not":                   {full, 501, false},
		"another job has the space":      {full.With(Claim{Takes: 100}), 500, false},
		"an encoding will free the disk": {full.With(Claim{Frees: 1000}), 1000, true},
		"but needs a shard first":        {full.With(Claim{Frees: 1000}), 1001, false},
		"an index":                       {Free{Spare: -900, Work: 600, Volume: 1000}, 30, true},
	} {
		if got := c.free.Lends(c.bytes); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestFreeSpaceIsThatOfTheBestDisk(t *testing.T) {
	disks := []wire.Disk{{ShortBytes: 5, CopyBytes: 20, TotalBytes: 1600}, {ShortBytes: 2, CopyBytes: 10}, {SpareBytes: 900, CopyBytes: 950, Use: wire.DiskDraining}}
	if got := FreeOf(disks, 500); got != (Free{Spare: -2, Work: 20, Volume: 100}) {
		t.Errorf("%+v", got)
	}
}

func TestLedger(t *testing.T) {
	var l Ledger
	l.Set(Coding, 1, Claims{"a": {Takes: 10}})
	l.Set(Waiting, 1, Claims{"a": {Frees: 30}})
	l.Set(Copying, 2, Claims{"a": {Takes: 5}, "b": {Takes: 7}})
	before, others := l.Sum(), l.Beside(1)
	l.Set(Copying, 2, nil)
	if before["a"] != (Claim{Takes: 15, Frees: 30}) || others.On("a") != (Claim{Takes: 5}) || len(l.Sum()) != 1 || l.Writing("a", Copying, Coding) != 10 {
		t.Errorf("before %v, and now %v", before, l.Sum())
	}
}
