package disk

import (
	"path/filepath"
	"testing"
)

func TestSpins(t *testing.T) {
	sys := sampleSysfs(t)
	write := func(name, text string) { writeSample(t, filepath.Join(string(sys), name), text) }
	for drive, rotational := range map[string]string{"sdx": "1\n", "sdy": "0\n", "sdz": "1\n", "vda": "1\n"} {
		write("block/"+drive+"/queue/rotational", rotational)
	}
	write("devices/vda/size", "1\n")
	write("dev/block/254:0", "-> "+filepath.Join(string(sys), "devices/vda"))
	for name, c := range map[string]struct {
		mount Mount
		want  bool
	}{
		"a partition of an SSD":          {Mount{Device: "65:130"}, false},
		"a partition of a spinning disk": {Mount{Device: "65:146"}, true},
		"a btrfs on both":                {Mount{Device: "0:41", Source: "/dev/sdy1"}, true},
		"an encrypted spinning disk":     {Mount{Device: "0:42", Source: "/dev/mapper/vault"}, true},
		"a virtual disk":                 {Mount{Device: "254:0"}, false},
		"a file system without a device": {Mount{Device: "0:46", Source: "nas:/export"}, false},
	} {
		if got := sys.spins(c.mount); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
