//go:build integration

package testcluster_test

import (
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weed/client"
	"weed/internal/test/testcluster"
)

// TestDataOf080 reads what the release 0.8.0 has stored: a narrow set, fragments with block checksums, an incomplete restore point, and a
// store that was taken over with -acceptStore.
func TestDataOf080(t *testing.T) {
	t.Parallel()
	run := func(name string, test func(s frozenSets)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(thawSets(t, "0.8.0/narrow"))
		})
	}
	run("disks", func(s frozenSets) {
		s.startFourDisks()
		s.checkNarrowStore()
		s.wantBlockChecksums("wide", 4)
		s.wantBlockChecksums("narrow", 3)
		s.live.awaitShell(s.live.m, "check -deep", "OK: every byte")
	})
	run("a disk missing", func(s frozenSets) {
		// The store has new ports here, and the masters need all their members to change their addresses.
		s.startFourDisks()
		s.wantStripe("narrow")
		s.live.awaitWhole(s.live.m.firstSeats(3)...)
		column := s.find(fmt.Sprintf("d?/stripes_%d.dat", s.live.rows()["narrow"][0].FID.Volume), 1)[0]
		s.live.m.Term()
		disk := filepath.Dir(column)
		s.live.unplug(s.live.m, int(disk[len(disk)-1]-'0'))
		s.startFourDisks()
		s.checkNarrowStore()
	})
	run("complete point", func(s frozenSets) {
		list := testcluster.Start(s.T, "backup", "-list", "-to="+filepath.Join(s.dir, "backup"))
		list.Wait()
		s.restorePoint(0, "is restored", "-at="+regexp.MustCompile(`\d\S+Z`).FindString(list.Log()))
		s.awaitFile(s.live.m.filerAt, "/docs/lost", repeatedLine("lost", 50_000))
	})
	run("incomplete point", func(s frozenSets) {
		backup := "-to=" + filepath.Join(s.dir, "backup")
		s.live.wantTool(testcluster.Place{}, 0, "incomplete", "backup", "-list", backup)
		s.live.wantTool(testcluster.Place{}, 1, "1 of 2 points are incomplete", "backup", "-verify", backup)
		s.restorePoint(1, `"/docs/lost"`)
	})
	t.Run("accepted store", checkAcceptedStore)
}

func (s frozenSets) startFourDisks() {
	// A disk that starts late must not cause a rebuild.
	s.live.alone(s.live.m, "-secretFile="+s.live.secret, "-dir="+s.TempDir(), "-disks="+s.live.m.dir+"/d{1...4}", "-disks.sameDevice", "-master.repairDelay=1h")
}

// checkNarrowStore reads both stripes, also by a range within one block, and the other objects.
func (s frozenSets) checkNarrowStore() {
	for _, key := range []string{"wide", "narrow"} {
		s.wantStripe(key)
		s.wantRange(key, 70_000, 80_000)
	}
	s.checkRaisedVault()
}

// wantRange reads through the filer, which takes the key as a password.
func (s frozenSets) wantRange(key string, from, to int) {
	s.Helper()
	a := s.get(s.login()+s.live.m.filerAt, "/buckets/stripes/"+key, fmt.Sprintf("Range: bytes=%d-%d", from, to-1))
	if a.Status != http.StatusPartialContent || string(a.Body) != repeatedLine(key, frozenStripeBytes)[from:to] {
		s.Errorf("the range of %s: status %d, %.100q", key, a.Status, a.Body)
	}
}

// wantBlockChecksums checks that this tree accepts the stored block checksums. A reader would silently ignore checksums that it can't parse.
func (s frozenSets) wantBlockChecksums(key string, columns int) {
	s.Helper()
	fragments := s.live.rows()[key]
	if len(fragments) != columns {
		s.Fatalf("%s has the chunks %+v, want %d fragments", key, fragments, columns)
	}
	for _, fragment := range fragments {
		testcluster.WaitFor(s.T, fragment.FID.String()+" has block checksums", func() error {
			set, err := s.live.client.Columns().Relocate(s.Context(), fragments[0].FID.Volume)
			if err != nil {
				return err
			}
			body, pairs, err := s.live.client.Columns().OpenWithPairs(s.Context(), set, fragment.FID, client.FragmentOptions{})
			if err != nil {
				return err
			}
			if header, err := pairs.Parse(fragment.FID.Key); err != nil || !header.Verifies(header.Around(0, 1)) {
				s.Errorf("%s has the pairs %+v: %v", fragment.FID, pairs, err)
			}
			return body.Close()
		})
	}
}

// restorePoint restores the archive's backup into a new directory, starts that, and reads its objects.
func (s frozenSets) restorePoint(code int, text string, flags ...string) {
	s.Helper()
	m := s.live.m
	m.dir = filepath.Join(s.dir, "restored")
	s.live.wantTool(testcluster.Place{}, code, text, append([]string{"restore", "-from=" + filepath.Join(s.dir, "backup"), "-dir=" + m.dir}, flags...)...)
	s.live.alone(m, "-secretFile="+s.live.secret)
	s.checkNarrowStore()
}

// login returns the first key as the beginning of an address.
func (s *frozenStore) login() string {
	accessKey, secret, _ := strings.Cut(strings.TrimSpace(s.file("keys/first")), ":")
	return url.UserPassword(accessKey, secret).String() + "@"
}

func (s *frozenStore) awaitFile(addr, target, content string) {
	s.Helper()
	var a testcluster.Answer
	testcluster.WaitFor(s.T, addr+" serves "+target, func() error {
		a = s.get(s.login()+addr, target)
		return a.Want(http.StatusOK)
	})
	s.wantContent(a, content)
}

// checkAcceptedStore starts all servers without -acceptStore. They must still agree on the id that they have taken over.
func checkAcceptedStore(t *testing.T) {
	t.Parallel()
	s, c := thaw(t, "0.8.0/accepted", freeMachines(t, 1))
	m, volume, filer := c.all[0], testcluster.FreeAddr(t), testcluster.FreeAddr(t)
	c.alone(m, "-secretFile="+c.secret)
	for _, args := range [][]string{
		{"volume", "-dir=" + filepath.Join(s.dir, "data2"), "-port=" + portIn(volume)},
		{"filer", "-dir=" + filepath.Join(s.dir, "data3"), "-port=" + portIn(filer)},
	} {
		testcluster.StartAt(t, m.at, append(args, "-master="+m.at.Addr, "-pulseSeconds=1", "-secretFile="+c.secret)...)
	}
	c.awaitShell(m, "server.list", volume)
	s.awaitFile(volume, "/"+strings.TrimSpace(s.file("blob.fid")), repeatedLine("blob", 3000))
	s.awaitFile(filer, "/docs/moved", "")
	s.awaitFile(filer, "/docs/later", repeatedLine("later", 9000))
	s.checkRaisedVault()
	testcluster.WaitFor(t, "the filer accepts changes", func() error {
		return testcluster.Do(http.MethodPut, "http://"+s.login()+filer+"/docs/new", repeatedLine("new", 9000)).Want(http.StatusCreated)
	})
	for _, dir := range []string{"data1", "data2"} {
		if pin := s.file(dir + "/.weed.cluster"); !strings.Contains(pin, strings.TrimSpace(s.file("store.id"))) {
			t.Errorf("%s has left the store: %s", dir, pin)
		}
	}
}
