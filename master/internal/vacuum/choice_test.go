package vacuum

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/disk/iosched"
	"weed/master/internal/compaction"
)

const fullVolume = 100

func onDisk(id, size, garbage int) candidate {
	return candidate{Volume: compaction.Volume{ID: blob.VolumeID(id), Primary: "a", SizeBytes: uint64(size), DeletedBytes: uint64(garbage)},
		holders: []string{"a"}, gain: int64(garbage)}
}

func withSpare(spare int, written bool) map[string]server {
	return map[string]server{"a": {Free: space.Free{Spare: int64(spare), Volume: fullVolume}, written: written}}
}

func TestChoice(t *testing.T) {
	type ids = []blob.VolumeID // each is also its percentage of garbage
	for name, c := range map[string]struct {
		spare                 int
		idle, explicit, coded bool
		dying                 int
		want                  ids
		freeing               bool
	}{
		"an idle disk":                 {spare: 900, idle: true, want: ids{30, 50, 74, 75}},
		"an explicit threshold":        {spare: 900, explicit: true, want: ids{30, 50, 74, 75}},
		"a busy disk":                  {spare: 900, want: ids{75}},
		"a volume that is being freed": {spare: 900, dying: 75},
		"too little space":             {spare: 200, want: ids{74, 75}, freeing: true},
		"the same with shards":         {spare: 200, coded: true, want: ids{74, 75}},
		"shards on a tight disk":       {spare: 199, coded: true, want: ids{30, 50, 74, 75}},
		"a full disk":                  {spare: -220, want: ids{20, 30, 50, 74, 75}, freeing: true},
		"too full for its garbage":     {spare: -260, want: ids{30, 50, 74, 75}},
	} {
		var all []candidate
		for _, garbage := range []int{5, 10, 20, 30, 50, 74, 75} {
			next := onDisk(garbage, fullVolume, garbage)
			next.dying, next.Coded = garbage == c.dying, c.coded
			all = append(all, next)
		}
		v := choose(withSpare(c.spare, !c.idle), all, 0.3, !c.explicit)
		if got := slices.Sorted(maps.Keys(v.Chosen)); !slices.Equal(got, c.want) || v.Freeing["a"] != c.freeing {
			t.Errorf("%s: %v, and freeing is %t", name, got, v.Freeing["a"])
		}
	}
}

func TestVacuumsRiseAboveUpkeepBeforeTheSpaceEnds(t *testing.T) {
	for spare, want := range map[int]iosched.Class{300: iosched.Upkeep, 299: iosched.Repair, 199: iosched.Urgent} {
		if got := classFor(new(onDisk(1, 2, 1)), withSpare(spare, true)); got != want {
			t.Errorf("with %d spare: %s", spare, got)
		}
	}
}

// copiedShare replaces the blobs of a disk that is 60 % full, and returns the bytes that vacuums copy for each new byte.
func copiedShare(t *testing.T, late bool, victim func(step, blobs int) int) float64 {
	const capacity, blobs, steps = 50 * fullVolume, 30 * fullVolume, 300 * fullVolume
	size, garbage, home := map[int]int{}, map[int]int{}, make([]int, blobs)
	var declines map[blob.VolumeID]decline
	used, copied := 0, 0
	for step := range steps {
		replaced := step
		if step >= blobs {
			replaced = victim(step, blobs)
			garbage[home[replaced]]++
		}
		home[replaced] = step / fullVolume
		size[home[replaced]]++
		if used++; used > capacity {
			t.Fatal("the disk is full")
		}
		if step%10 > 0 {
			continue
		}
		var all []candidate
		for id := range garbage {
			all = append(all, onDisk(id, size[id], garbage[id]))
		}
		declines = markDying(all, declines, time.Unix(int64(step), 0), 10*time.Second)
		for chosen := range choose(withSpare(capacity-used, true), all, 0.3, late).Chosen {
			id := int(chosen)
			size[id] -= garbage[id]
			used, copied = used-garbage[id], copied+size[id]
			delete(garbage, id)
		}
	}
	return float64(copied) / (steps - blobs)
}

func TestLateVacuumsCopyLess(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for most, victim := range map[float64]func(step, blobs int) int{
		0:   func(step, blobs int) int { return step % blobs },
		0.6: func(_, blobs int) int { return random.IntN(blobs) },
	} {
		if late, early := copiedShare(t, true, victim), copiedShare(t, false, victim); late > most || early < 1 {
			t.Errorf("late vacuums copy %.2f, want %.2f at most. Early vacuums copy %.2f", late, most, early)
		}
	}
}

func TestOnlyManyWritesMakeADiskBusy(t *testing.T) {
	began := time.Unix(1000, 0)
	for _, c := range []struct {
		grown       uint64
		paced, want bool
	}{{busyRate, false, true}, {busyRate - 1, false, false}, {1, true, true}, {0, true, false}} {
		now := began.Add(time.Second)
		in := inflow{}.next(1<<40, began, time.Second, false).next(1<<40+c.grown, now, time.Second, c.paced)
		if now.Before(in.until) != c.want || in.until.After(now.Add(3*time.Second)) {
			t.Errorf("%+v: busy until %v", c, in.until)
		}
	}
}
