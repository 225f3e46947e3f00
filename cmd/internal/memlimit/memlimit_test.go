package memlimit

import (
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
