package memlimit

import (
	"fmt"
	"testing"
	"testing/fstest"
)

func machine(groups string, files map[string]string) fstest.MapFS {
	root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(groups)}}
	for name, text := range files {
		root["sys/fs/cgroup/"+name] = &fstest.MapFile{Data: []byte(text + "\n")}
	}
	return root
}

func TestRead(t *testing.T) {
	for _, c := range []struct {
		name, groups string
		files        map[string]string
		want         int64
	}{
		{"container", "0::/\n", map[string]string{"memory.max": "1000"}, 1000},
		{"MemoryHigh", "0::/a\n", map[string]string{"a/memory.max": "max", "a/memory.high": "800", "memory.max": "900"}, 800},
		{"no limit", "0::/a\n", map[string]string{"a/memory.max": "max"}, 0},
		{"parent is smaller", "0::/a/b\n", map[string]string{"a/memory.max": "500", "a/b/memory.max": "900", "c/memory.max": "1"}, 500},
		{"v1 with the host's path", "5:cpu:/x\n4:memory:/docker/1\n0::/\n", map[string]string{"memory/memory.limit_in_bytes": "700"}, 700},
		{"v1 without a limit", "4:memory:/\n", map[string]string{"memory/memory.limit_in_bytes": "9223372036854771712"}, 0},
		{"no cgroups", "", nil, 0},
	} {
		if got := Read(machine(c.groups, c.files)); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add("0::/../a\n", "12")
	f.Fuzz(func(t *testing.T, groups, limit string) {
		if got := Read(machine(groups, map[string]string{"memory.max": limit})); got < 0 {
			t.Errorf("limit %d", got)
		}
	})
}

func TestBudget(t *testing.T) {
	for _, c := range []struct{ machineMB, limitMB, wantMB int64 }{{512, 0, 512}, {512, 1024, 512}, {8192, 0, 0}, {8192, 4096, 4096}, {0, 0, 0}} {
		root := machine("0::/\n", map[string]string{"memory.max": fmt.Sprint(c.limitMB << 20)})
		root["proc/meminfo"] = &fstest.MapFile{Data: fmt.Appendf(nil, "MemTotal: %d kB\n", c.machineMB<<10)}
		if got := Budget(root) >> 20; got != c.wantMB {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestOnlyALastingShortageCounts(t *testing.T) {
	var s Shortage
	for i, look := range []struct{ liveMB, wantMB uint64 }{{40, 0}, {40, 0}, {4, 0}, {40, 0}, {40, 0}, {40, 1024}, {4, 0}} {
		if got := s.Needed(Heap{Limit: 32 << 20, Live: look.liveMB << 20, Runtime: 10 << 20}, 512<<20) >> 20; got != look.wantMB {
			t.Errorf("look %d: %d MB are needed, want %d", i, got, look.wantMB)
		}
	}
}

// The manual has these layouts.
func TestNeedOfLayouts(t *testing.T) {
	for _, c := range []struct{ seats, disks, wantMB int64 }{{3, 3, 512}, {3, 4, 512}, {3, 8, 768}, {5, 8, 768}, {5, 12, 1024}} {
		budget, idle := c.wantMB<<20, Heap{Limit: 1 << 30}
		shares := Divide(budget, c.seats, c.disks)
		if shares.First+c.seats*shares.Seat+c.disks*shares.Volume > budget || shares.Seat < leastSeatBytes || shares.Volume < leastVolumeBytes {
			t.Errorf("%+v: %+v", c, shares)
		}
		if s := (Shortage{Least: shares.Least}); s.Needed(idle, budget) != 0 || s.Needed(idle, budget-stepBytes) != uint64(budget) {
			t.Errorf("%+v: %d MB are needed", c, shares.Least>>20)
		}
	}
}
