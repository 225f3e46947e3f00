//go:build integration

package testcluster_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"weed/client"
	"weed/internal/cluster/trustedtime"
	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

// TestDataOf070 reads what the release 0.7.0 has stored: sets in each state, a rebuilt column, the trusted time, and a backup with sets.
func TestDataOf070(t *testing.T) {
	t.Parallel()
	run := func(name string, test func(s frozenSets)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(thawSets(t, "0.7.0/stripes"))
		})
	}
	afterDissolving := map[string]string{"open": "open", "closed": "closed", "rebuilt": "closed"}
	run("disks", func(s frozenSets) {
		since := s.savedSince()
		s.start()
		s.checkObjects()
		s.awaitSets(afterDissolving)
		s.wantSince(since)
		s.addStripe("open")
		s.addStripe("rebuilt") // that opens the set again
		s.checkObjects()
		s.live.awaitShell(s.live.m, "erasure.status -json -collection=cold", `"state":"coded"`)
		s.live.awaitShell(s.live.m, "check -deep", "OK: every byte")
	})
	run("two disks missing", func(s frozenSets) {
		paths, frozen := s.columnLogs("rebuilt")
		// The store has new ports here, and the masters need all their members to change their addresses.
		s.start()
		s.awaitSets(afterDissolving)
		s.live.awaitWhole(s.live.m.firstSeats(5)...)
		s.live.m.Term()
		if _, now := s.columnLogs("rebuilt"); !slices.Equal(now, frozen) {
			s.Fatal("the columns are no longer as 0.7.0 has written them")
		}
		// The set keeps only its rebuilt column and its parity. No disk is free for another rebuild.
		for _, path := range paths[1:3] {
			disk := filepath.Dir(path)
			s.live.unplug(s.live.m, int(disk[len(disk)-1]-'0'))
		}
		s.start()
		s.checkObjects()
	})
	run("backup as sets", func(s frozenSets) {
		s.restoreIntoRunning(s.live.machines, "-disks="+s.TempDir()+"/d{1...5}", "-disks.sameDevice", "-survive=2")
		s.awaitSets(map[string]string{"open": "closed", "closed": "closed", "rebuilt": "closed", "dissolving": "closed"})
		s.checkObjects()
	})
	run("backup as volumes", func(s frozenSets) {
		s.restoreIntoRunning(s.live.machines)
		s.checkObjects()
	})
}

// frozenSets is an archive with sets, and the machine that serves it.
type frozenSets struct {
	*frozenStore
	live *stripedStore
}

func thawSets(t *testing.T, archive string) frozenSets {
	live := newStripedStore(t, 1, 0)
	s, _ := thaw(t, archive, live.machines)
	trust, err := client.ReadSecret(live.secret)
	live.must(err)
	live.client, err = client.New(client.Config{Masters: []string{live.m.at.Addr}, Trust: trust})
	live.must(err)
	t.Cleanup(func() { _ = live.client.Close() })
	return frozenSets{s, live}
}

func (s frozenSets) start() {
	// A disk that starts late must not cause a rebuild, which would close the open set.
	s.live.alone(s.live.m, "-secretFile="+s.live.secret, "-dir="+s.TempDir(), "-disks="+s.live.m.dir+"/d{1...5}", "-disks.sameDevice", "-master.repairDelay=1h")
}

// find returns the files of the machine that match a pattern, and wants so many.
func (s frozenSets) find(pattern string, want int) []string {
	s.Helper()
	found, err := filepath.Glob(filepath.Join(s.live.m.dir, pattern))
	if len(found) != want {
		s.Fatalf("%s matches %q, want %d files: %v", pattern, found, want, err)
	}
	return found
}

// columnLogs returns the logs of the set of a collection, by position.
func (s frozenSets) columnLogs(collection string) (paths, contents []string) {
	var meta struct{ Column struct{ First int } }
	text, err := os.ReadFile(s.find("d1/"+collection+"_*.meta", 1)[0])
	s.live.must(errors.Join(err, json.Unmarshal(text, &meta)))
	for position := range 5 {
		path := s.find(fmt.Sprintf("d?/%s_%d.dat", collection, meta.Column.First+position), 1)[0]
		content, err := os.ReadFile(path)
		s.live.must(err)
		paths, contents = append(paths, path), append(contents, string(content))
	}
	return paths, contents
}

const frozenStripeBytes = 400_001

func (s frozenSets) wantStripe(key string) {
	s.Helper()
	s.wantContent(s.await("first", http.MethodGet, "/stripes/"+key, ""), repeatedLine(key, frozenStripeBytes))
}

func (s frozenSets) checkObjects() {
	for _, key := range []string{"dissolving", "open", "open-parts", "closed", "rebuilt"} {
		s.wantStripe(key)
	}
	s.checkRaisedVault()
}

// addStripe writes an object until it is in the frozen set of a collection.
func (s frozenSets) addStripe(collection string) {
	key := collection + "-later"
	testcluster.WaitFor(s.T, key+" is in the frozen set", func() error {
		s.await("first", http.MethodPut, "/stripes/"+key, repeatedLine(key, frozenStripeBytes))
		if rows := s.live.rows(); !isStriped(rows[key]) || rows[key][0].FID.Volume != rows[collection][0].FID.Volume {
			return fmt.Errorf("it has %+v", rows[key])
		}
		return nil
	})
	s.wantStripe(key)
}

// awaitSets waits until exactly these collections have sets, with these states and all columns.
func (s frozenSets) awaitSets(want map[string]string) {
	s.Helper()
	testcluster.WaitFor(s.T, fmt.Sprint("the sets are ", want), func() error {
		status, err := s.live.client.Erasure(s.Context(), 0)
		got := map[string]string{}
		for _, set := range status.Sets {
			got[set.Collection] = set.State
		}
		if !maps.Equal(got, want) || slices.ContainsFunc(status.Sets, func(set client.ErasureSet) bool { return set.Intact < set.Volumes }) {
			return errors.Join(err, fmt.Errorf("%+v", status.Sets))
		}
		return err
	})
}

// savedSince returns the beginning of the trusted time in the archive. It loads each file, because a running store needs only one of them.
func (s frozenSets) savedSince() (since int64) {
	for _, name := range append(s.find("d?/"+trustedtime.VolumeFile, 5), s.find("d?/member-*/master/clock", 5)...) {
		file, err := os.ReadFile(name)
		s.live.must(err)
		_, err = fmt.Sscan(string(file), new(int64), &since)
		if err != nil || !trustedtime.New().Load(time.Now(), file) {
			s.Fatalf("%s is refused: %q", name, file)
		}
	}
	return since
}

// wantSince checks the beginning of the trusted time. A store that has not read its files begins a new trusted time.
func (s frozenSets) wantSince(want int64) {
	var got wire.TrustedTime
	testcluster.WaitFor(s.T, "a master reports the trusted time", func() error {
		return s.live.client.PostJSON(s.Context(), s.live.m.seats()[0], wire.PathClock, wire.ClockReport{}, &got)
	})
	if got.Since != want {
		s.Errorf("the trusted time is kept since %d, want %d", got.Since, want)
	}
}
