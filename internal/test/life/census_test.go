//go:build integration && linux

package life

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	weed "weed/client"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/raw"
	"weed/internal/ops/remote"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/wire"
)

// A volume is an element of volume.list -json.
type volume struct {
	ID         int
	Collection string
	Copies     []volumeCopy
	Column     wire.Column
	Erasure    struct {
		State, Waits string
		Shards       []struct{ State string }
	}
}

type volumeCopy struct{ SizeBytes, ShardedBytes int }

func (s *store) volumes() (all []volume, err error) {
	err = s.report(&all, "shell", s.masterFlag(), "-c", "volume.list -json")
	return all, err
}

// A census counts what a store keeps, by names such as "rows of tree".
type census map[string]int

// differences returns an error that lists each count which has changed.
func (c census) differences(before census) (err error) {
	both := maps.Clone(c)
	maps.Copy(both, before)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		if c[name] != before[name] {
			err = errors.Join(err, fmt.Errorf("%s: %d instead of %d", name, c[name], before[name]))
		}
	}
	return err
}

// takeCensus returns an error while the store still has something to clean up.
func (l *life) takeCensus() (census, error) {
	c := census{}
	if err := l.countRows(c); err != nil {
		return c, err
	}
	var verified wire.VerifyResult
	_, err := l.home.tryShell(vacuumAll)
	err = errors.Join(err, l.home.report(&verified, "shell", l.home.masterFlag(), "-c", "fs.verify -json"))
	c["blobs"] = int(verified.Blobs)
	return c, errors.Join(err, l.countFiles(c))
}

// rowCounter is the argument that lets the test binary run printRows. Weed's client has no dialer for another network namespace,
// so it has to run in a process on the operator's machine.
const rowCounter = "count-rows"

func (l *life) countRows(c census) error {
	self, err := os.Executable()
	l.must(err)
	out, err := l.home.run(self, append([]string{rowCounter}, l.home.addresses(blobPort)...)...)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(out), &c)
}

// printRows reads the metadata as a backup does, so it also counts the rows that no listing shows.
func printRows(ctx context.Context, masters []string) error {
	key, err := secret.Read(os.Getenv("WEED_SECRET_FILE"))
	if err != nil {
		return err
	}
	cluster, err := remote.Connect(weed.Config{Masters: masters, Trust: trust.New(key, trust.Optional)})
	if err != nil {
		return err
	}
	defer cluster.Close()
	stores, err := cluster.Stores(ctx, nil)
	if len(stores) != 1 {
		return errors.Join(err, fmt.Errorf("there are %d metadata stores", len(stores)))
	}
	c := census{}
	for next := (raw.Request{Op: raw.ReadRows}); ; {
		page, err := stores[0].Raw(ctx, next)
		if err != nil {
			return err
		}
		if len(page.Rows) == 0 {
			return json.NewEncoder(os.Stdout).Encode(c)
		}
		err = raw.EachRow(page.Rows, func(row kv.Write) error {
			if next.Table, next.From = row.Table, row.Key+"\x00"; row.Table.IsQueue() {
				return fmt.Errorf("the queue %s still has %q", row.Table, row.Value)
			}
			if row.Table != kv.Claims && row.Table != kv.Used { // a filer reserves file ids ahead, at times of its own
				c["rows of "+row.Table.String()]++
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
}

var volumeFile = regexp.MustCompile(`^(?:.+_)?(\d+)\.(?:.+\.)?(dat|shard)$`)

// countFiles counts volumes and files. It returns an error unless the disks have exactly the copies and shards that the masters list,
// and each column of a set once.
func (l *life) countFiles(c census) error {
	volumes, err := l.home.volumes()
	listed, found := census{}, census{}
	for _, v := range volumes {
		c["volumes"]++
		listed[fmt.Sprint(v.ID, ".shard")] = len(v.Erasure.Shards)
		listed[fmt.Sprint(v.ID, ".dat")] = len(v.Copies)
		for _, one := range v.Copies {
			if v.Collection == "churn" {
				c["bytes of the emptied volumes"] += one.SizeBytes
			}
		}
	}
	for _, v := range volumes {
		for position := range uint32(v.Column.Data + v.Column.Parity) {
			listed[fmt.Sprint(v.Column.First+position, ".column")] = 1
		}
	}
	l.walk(func(_ *disk, path string, _ int64) {
		name := filepath.Base(path)
		if parts := volumeFile.FindStringSubmatch(name); parts != nil {
			found[parts[1]+"."+parts[2]]++
			if isColumn(path) {
				found[parts[1]+".column"]++
				c["columns"]++
			}
		} else if !comesLate(path) {
			c["files named "+name]++
		}
	})
	if wrong := found.differences(listed); err == nil && wrong != nil {
		err = fmt.Errorf("the disks differ from the masters' list: %w", wrong)
	}
	return err
}

// comesLate reports whether a healthy store creates a file at a time of its own. A log gets its checksums with its first blob, and timers
// create the scrub's file and Raft's snapshots.
func comesLate(path string) bool {
	if stem, isChecksums := strings.CutSuffix(path, ".crc"); isChecksums {
		_, err := os.Stat(stem + ".dat")
		return err == nil
	}
	return filepath.Base(path) == ".weed.scrub" || strings.Contains(path, "/snapshots/")
}

// checkProbed names the directories of volumes and of Raft that lack the probe's file. A timer creates that file after the first start.
func (l *life) checkProbed() (err error) {
	l.walk(func(_ *disk, path string, _ int64) {
		dir, name := filepath.Dir(path), filepath.Base(path)
		if name == ".weed.lock" || name == ".weed.machine" || filepath.Base(dir) == "raft" {
			_, missing := os.Stat(filepath.Join(dir, ".weed.probe"))
			err = errors.Join(err, missing)
		}
	})
	return err
}
