package sectors

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/wire"
	"weed/storage"
)

// fewWrites fill about 30 pages. The large blob is at 0.3 of the log.
var fewWrites = workload(24, 900, 70_000)

// inLog returns faults at the start of the log, in its large blob, among small blobs, and at its end.
func inLog(kinds ...faultKind) (all []fault) {
	for _, kind := range kinds {
		for _, share := range []float64{0, 0.3, 0.9, 1} {
			all = append(all, fault{".dat", share, kind})
		}
	}
	return all
}

// strikeAll gives each fault a volume of its own.
func (c *cluster) strikeAll(s *server, ids []uint32, faults []fault) {
	for i, f := range faults {
		c.Log("volume", ids[i], "gets", f)
		f.strike(c.T, s.disk, baseOf(ids[i]))
	}
}

func TestOtherCopyRepairsEveryFile(t *testing.T) {
	t.Parallel()
	faults := inLog(heals, stays)
	for _, extension := range []string{".idx", ".crc", ".meta"} {
		faults = append(faults, fault{extension, 0, heals}, fault{extension, 0, stays})
	}
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("restart ", restarts), func(t *testing.T) {
			c, s := newCluster(t, 2)
			ids := c.fill(len(faults), "001", fewWrites)
			if c.awaitMembers(s...); restarts {
				s[0].stop()
			}
			if c.strikeAll(s[0], ids, faults); restarts {
				c.start(s[0])
			}
			c.awaitScrubbed(s[0])
			c.eventually("the renewed copies", func() error {
				c.ask(s[0], "POST", wire.PathVolumeScrub)
				if _, status := c.ask(s[0], "GET", "/status"); bytes.Contains(status, []byte(`"ReadOnly":true`)) {
					return errors.New("a copy is read-only")
				}
				return nil
			})
			c.awaitWhole()
			c.awaitOutput("status", "It is likely to fail")
			s[0].stop()
			c.start(s[0])
			if _, metrics := c.ask(s[0], "GET", "/metrics"); !regexp.MustCompile(`bad_sectors_total\S+ \d\d\n`).Match(metrics) {
				t.Error("a restart has reset the count of bad sectors")
			}
		})
	}
}

func TestAppendToABadPage(t *testing.T) {
	c, s := newCluster(t, 2)
	ids := c.fill(4, "001", fewWrites)
	c.awaitMembers(s...)
	for i, id := range ids {
		fault{".dat", 1, []faultKind{heals, stays}[i/2]}.strike(t, s[i%2].disk, baseOf(id))
		c.write(id, write{99, content(99, 100)})
	}
	c.awaitWhole()
	must(t, errors.Join(badPagesOn(s[0]), badPagesOn(s[1])))
}

func TestCopiesAreDamagedInDifferentPlacesOfOneBlob(t *testing.T) {
	c, s := newCluster(t, 2)
	pairs := [][2]faultKind{{heals, heals}, {stays, stays}, {heals, wrongBytes}, {wrongBytes, wrongBytes}}
	ids := c.fill(len(pairs), "001", fewWrites)
	c.awaitMembers(s...)
	for i, kinds := range pairs {
		fault{".dat", 0.3, kinds[0]}.strike(t, s[0].disk, baseOf(ids[i]))
		fault{".dat", 0.5, kinds[1]}.strike(t, s[1].disk, baseOf(ids[i]))
	}
	c.awaitScrubbed(s...)
	c.awaitWhole()
}

// damageLastCopies stops one of two servers, and damages the other's copies. It returns when a new server has replaced the first.
func damageLastCopies(t *testing.T) (c *cluster, dead *server, members []*server, lost map[uint32][]blob.Key) {
	c, s := newCluster(t, 2)
	faults := inLog(heals, wrongBytes)
	ids := c.fill(len(faults), "001", fewWrites)
	c.awaitMembers(s...)
	s[1].stop()
	c.awaitMembers(s[0])
	c.strikeAll(s[0], ids, faults)
	members, lost = []*server{s[0], c.addServer()}, map[uint32][]blob.Key{}
	c.awaitMembers(members...)
	c.ask(s[0], "POST", wire.PathVolumeScrub) // for the superblock, which no client reads
	for i, id := range ids {
		lost[id] = c.lostOn(members[1], id)
		if old := c.lostOn(s[0], id); !slices.Equal(old, lost[id]) || len(old) > 5 || len(old) == 0 && faults[i].share > 0 {
			t.Fatalf("%v: the old copy lacks the keys %v, and the new copy %v", faults[i], old, lost[id])
		}
	}
	return c, s[1], members, lost
}

func TestLostBlobsComeBackWithTheOldDisk(t *testing.T) {
	c, dead, members, _ := damageLastCopies(t)
	for _, s := range members { // what they know must outlast that
		s.stop()
		c.start(s)
		c.awaitMembers(members...)
	}
	c.start(dead)
	c.awaitWhole()
}

func TestLostBlobsCanBeDeleted(t *testing.T) {
	c, _, members, lost := damageLastCopies(t)
	for id, keys := range lost {
		if slices.Equal(keys, []blob.Key{1}) { // its header is intact
			c.eventually("a wrong cookie", func() error { return c.wantStatus(members[0], "DELETE", fmt.Sprint("/", id, ",01deadbeef"), 404) })
		}
		for _, key := range keys {
			c.write(id, write{key, nil})
		}
	}
	c.awaitWhole()
	must(t, badPagesOn(members[0]))
}

func TestLostBlobsAreNamedAndGivenUp(t *testing.T) {
	c, _, _, lost := damageLastCopies(t)
	var names []string
	for id, keys := range lost {
		for _, key := range keys {
			names, c.want[id][key] = append(names, fmt.Sprintf("Lost: the blob %d,%02x", id, uint64(key))), nil
		}
	}
	c.awaitOutput("check", names...)
	c.awaitOutput("disk.giveup -yes", "there is nothing to give up")
	c.awaitWhole()
}

// The move deletes the follower's copy, which alone has the blob.
func TestMoveDoesNotReplaceTheOnlyIntactRecord(t *testing.T) {
	c, s := newCluster(t, 2)
	id := c.fill(1, "001", fewWrites)[0]
	c.awaitMembers(s...)
	volumes, err := c.client.VolumesOf(t.Context(), id)
	if must(t, err); volumes[0].Primary != s[0].address {
		slices.Reverse(s)
	}
	fault{".dat", 0.3, stays}.strike(t, s[0].disk, baseOf(id))
	to := c.addServer()
	c.eventually("the move", func() error {
		_, err := c.shell(fmt.Sprint("volume.move -volumeId=", id, " -from=", s[1].address, " -to=", to.address))
		return err
	})
	c.awaitWhole()
}

func TestSlowSectorIsReadOnce(t *testing.T) {
	c, s := newCluster(t, 2)
	id := c.fill(1, "001", fewWrites)[0]
	s[0].stop()
	s[0].diskTimeout = time.Second
	c.start(s[0])
	c.awaitMembers(s...)
	must(t, s[0].disk.Spoil(baseOf(id)+".dat", 30_000, vfs.BadSector{Delay: 2 * s[0].diskTimeout}))
	c.eventually("a read of the sector", func() error {
		if c.ask(s[0], "GET", "/"+fidOf(id, 1)); s[0].disk.SectorFailures() == 0 {
			return errors.New("the copy was not read")
		}
		return nil
	})
	if lost := c.lostOn(s[1], id); len(lost) > 0 {
		t.Errorf("the other copy lacks the keys %v", lost)
	}
	c.eventually("the repair", func() error { return badPagesOn(s[0]) })
	if c.awaitWhole(); s[0].disk.SectorFailures() != 1 {
		t.Errorf("the sector was read %d times", s[0].disk.SectorFailures())
	}
}

func TestServerStartsWithASlowSector(t *testing.T) {
	c, s := newCluster(t, 1)
	ids := c.fill(3, "000", fewWrites)
	s[0].stop()
	s[0].diskTimeout = time.Second
	must(t, s[0].disk.Spoil(baseOf(ids[0])+".dat", 0, vfs.BadSector{Delay: 2 * s[0].diskTimeout}))
	c.start(s[0])
	for i, id := range ids {
		if lost := c.lostOn(s[0], id); len(lost) > 5 || i > 0 && len(lost) > 0 {
			t.Errorf("volume %d lacks the keys %v", id, lost)
		}
	}
}

func TestOnlyCopyGetsItsCookieBack(t *testing.T) {
	c, s := newCluster(t, 1)
	id := c.fill(1, "000", []write{{1, content(1, 100)}})[0]
	c.awaitMembers(s...)
	must(t, s[0].disk.Corrupt(baseOf(id)+".dat", storage.SuperblockSize, 0x55))
	must(t, c.wantStatus(s[0], "GET", fmt.Sprint("/", id, ",01deadbeef"), 404))
	must(t, c.wantStatus(s[0], "GET", "/"+fidOf(id, 1), 200))
}

func TestWrongCookieDeletesNoBlobThatAnotherCopyHas(t *testing.T) {
	c, s := newCluster(t, 2)
	ids := c.fill(2, "001", []write{{1, content(1, 100)}, {2, content(2, 9000)}})
	c.awaitMembers(s...)
	s[1].stop()
	c.awaitMembers(s[0])
	must(t, s[0].disk.Corrupt(baseOf(ids[0])+".dat", storage.SuperblockSize+6, 1)) // in the key
	fault{".dat", 0, heals}.strike(t, s[0].disk, baseOf(ids[1]))
	for _, id := range ids {
		c.eventually("a refusal", func() error { return c.wantStatus(s[0], "DELETE", fmt.Sprint("/", id, ",01deadbeef"), 500) })
	}
	c.start(s[1])
	c.awaitWhole()
}

func TestDamagedCookieDoesNotSpread(t *testing.T) {
	c, s := newCluster(t, 2)
	id := c.fill(1, "001", []write{{1, content(1, 100)}})[0]
	c.awaitMembers(s...)
	volumes, err := c.client.VolumesOf(t.Context(), id)
	if must(t, err); volumes[0].Primary != s[0].address { // which has a firsthand sum
		slices.Reverse(s)
	}
	must(t, s[1].disk.Corrupt(baseOf(id)+".dat", storage.SuperblockSize+3, 1))
	c.eventually("a refusal", func() error { return c.wantStatus(s[0], "GET", fmt.Sprintf("/%d,01%08x", id, cookie^1), 404) })
	c.awaitWhole()
}

func TestDeletedLogIsWrittenAgain(t *testing.T) {
	c, s := newCluster(t, 1)
	id := c.fill(1, "000", fewWrites)[0]
	must(t, s[0].disk.Remove(baseOf(id)+".dat"))
	c.write(id, write{99, content(99, 100)})
	c.eventually("the log", func() error {
		_, err := s[0].disk.Stat(baseOf(id) + ".dat")
		return err
	})
	s[0].stop()
	c.start(s[0])
	if lost := c.lostOn(s[0], id); len(lost) > 0 {
		t.Errorf("the keys %v are lost", lost)
	}
}

func TestStopSavesADeletedLog(t *testing.T) {
	c, s := newCluster(t, 1)
	ids := c.fill(2, "000", fewWrites)
	for _, id := range ids {
		must(t, s[0].disk.Remove(baseOf(id)+".dat"))
	}
	c.write(ids[0], write{99, content(99, 100)}) // the other volume is idle
	s[0].stop()
	c.start(s[0])
	for _, id := range ids {
		_, err := s[0].disk.Stat(baseOf(id) + ".dat")
		if must(t, err); len(c.lostOn(s[0], id)) > 0 {
			t.Errorf("volume %d has lost blobs", id)
		}
	}
}
