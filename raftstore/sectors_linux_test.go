//go:build integration

package raftstore

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/loopdisk"
)

func TestBadSectors(t *testing.T) {
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	disk := loopdisk.NewWithSectors(t, filepath.Join(t.TempDir(), "disk"), "256M")
	// spoil breaks each sector that has a text, or else the sector with a number.
	spoil := func(pattern, text string, number int) error {
		paths, _ := filepath.Glob(pattern)
		image, err := os.ReadFile(paths[0])
		for at := 0; at < len(image) && err == nil; at += loopdisk.SectorBytes {
			sector := image[at:min(at+loopdisk.SectorBytes, len(image))]
			if text == "" && at == number*loopdisk.SectorBytes || text != "" && bytes.Contains(sector, []byte(text)) {
				err = disk.Break(loopdisk.BadSector{Path: paths[0], Offset: int64(at)})
			}
		}
		return err
	}
	for _, c := range []struct {
		name, file, text string
		sector           int
		harmless         bool
	}{
		{name: "first page", file: logName},
		{name: "second page", file: logName, sector: 1},
		{name: "last entry", file: logName, text: "precious"},
		{name: "snapshot", file: "snapshots/*/state.bin"},
		{name: "members of the snapshot", file: "snapshots/*/" + metaName},
		{name: "checksum of the snapshot", file: "snapshots/*/" + metaSumName},
		{name: "generations", file: generationsName, harmless: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := filepath.Join(disk.Dir, c.name)
			if c.file == logName {
				spoilRunningMasters(t, dir, func(path string) error { return spoil(path, c.text, c.sector) })
			}
			inFakeTime(t, 3, func(t *testing.T, ns nodes) {
				n, want := ns[0], []string{"first", "second", "precious"}
				n.dir, n.adapt = filepath.Join(dir, "start"), func(cfg *Config) { cfg.SnapshotEvery = 2 }
				ns.start()
				ns.propose(t, want...)
				ns.agree(t, want)
				must(t, errors.Join(n.raft.Snapshot().Error(), n.seats.record(map[string]uint64{"seat": 1})))
				n.stop()
				must(t, spoil(filepath.Join(n.dir, c.file), c.text, c.sector))
				if peers := n.peers; !c.harmless {
					n.peers = nil
					err := n.open()
					kept, _ := filepath.Glob(filepath.Join(n.dir, c.file))
					if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), filepath.Base(c.file)) || len(kept) == 0 {
						t.Fatalf("a start without peers keeps %v: %v", kept, err)
					}
					n.peers = peers
				}
				n.start()
				ns.agree(t, want)
				ns.voters(t, ns.ids())
			})
			if strings.HasPrefix(c.file, snapshotsName) {
				sendBadSnapshot(t, filepath.Join(dir, "transfer"), func(dir string) error { return spoil(filepath.Join(dir, c.file), "", 0) })
			}
		})
	}
}

// sendBadSnapshot lets an empty master ask for a snapshot that both other masters can't read.
func sendBadSnapshot(t *testing.T, dir string, spoil func(dir string) error) {
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		for _, n := range ns {
			n.dir, n.adapt = filepath.Join(dir, n.id), func(cfg *Config) { cfg.SnapshotEvery = 2 }
		}
		want := numbered("command", 4)
		ns.start()
		ns.propose(t, want...)
		ns.agree(t, want)
		ns.voters(t, ns.ids())
		empty := ns.without(ns.leader(t))[0]
		empty.stop()
		empty.wipe()
		for _, n := range ns.without(empty) {
			must(t, n.raft.Snapshot().Error())
			must(t, spoil(n.dir))
		}
		empty.start()
		ns.agree(t, want)
	})
}
