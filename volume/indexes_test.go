package volume

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/disk/vfs"
	"weed/internal/wire"
	"weed/storage"
)

func TestIndexesRespondWithoutReads(t *testing.T) {
	disk := vfs.NewMem()
	n := start(t, onDisk(disk))
	for key := 1; key <= 50; key++ {
		n.put(fmt.Sprintf("/3,%02x637037d6", key), "content")
	}
	n.do("DELETE", "/3,02637037d6", "").want(202)
	var reads atomic.Int64
	disk.SetFault(func(op vfs.Op) error {
		if op.Is("*.dat", vfs.OpRead) {
			reads.Add(1)
		}
		return nil
	})
	most := wire.IndexKeys{3: nil}
	for i := range uint32(wire.MaxIndexKeys - 1) {
		most[math.MaxUint32-i] = []uint64{math.MaxUint64}
	}
	for want, asked := range map[string]wire.IndexKeys{"map[3:[2 51]]": {3: {1, 2, 50, 51}, 9: {1}}, "map[3:[]]": most} {
		var missing wire.IndexKeys
		if n.postJSON(wire.PathVolumeIndexes, asked).want(200).json(&missing); fmt.Sprint(missing) != want || reads.Load() > 0 {
			t.Errorf("%v after %d reads, want %s", missing, reads.Load(), want)
		}
	}
	if n.get(wire.PathVolumeNeedles + "?volumeId=3").want(200); reads.Load() < 49 {
		t.Errorf("only %d reads of a listing were counted", reads.Load())
	}
	n.postJSON(wire.PathVolumeIndexes, "keys").want(400)
}

func TestIndexOfAHarmedLogProvesNothing(t *testing.T) {
	for name, harm := range map[string]func(n *node, log string) error{
		"deleted":   func(_ *node, log string) error { return os.Remove(log) },
		"truncated": func(_ *node, log string) error { return os.Truncate(log, 16) },
		"damaged": func(n *node, log string) error {
			scribble(t, vfs.OS, log, 40)
			n.get(wire.PathVolumeNeedles + "?volumeId=3&verify=true").want(200)
			return nil
		},
	} {
		dir := t.TempDir()
		n := start(t, func(c *Config) { c.Dirs, c.Pulse = []storage.Directory{{Path: dir, MaxVolumes: 7}}, time.Hour })
		n.put("/3,01637037d6", noise(100, 1))
		if err := harm(n, filepath.Join(dir, "3.dat")); err != nil {
			t.Fatal(err)
		}
		var missing wire.IndexKeys
		if n.postJSON(wire.PathVolumeIndexes, wire.IndexKeys{3: nil}).want(200).json(&missing); len(missing) > 0 {
			t.Errorf("a %s log counts as sound", name)
		}
	}
}
