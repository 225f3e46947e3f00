package replica

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"

	"weed/internal/disk/vfs"
	"weed/replication"
	"weed/storage"
)

func TestSeedReplacesOnlyACopyThatIsLeftOut(t *testing.T) {
	onFakeTime(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		c.settled("a", "b")
		a, b := c.servers["a"], c.servers["b"]
		must(t, a.put(1, "x"))
		before := b.dat()
		wantRefusal := func(when string) {
			t.Helper()
			if err := b.set.Seed(b.v, 1, storage.Seed{}); !errors.Is(err, storage.ErrWait) || !bytes.Equal(b.dat(), before) {
				t.Fatalf("%s: %v, and the log has %d of %d bytes", when, err, len(b.dat()), len(before))
			}
		}
		wantRefusal("a member")
		b.end()
		c.settled("a")
		c.separate("a", "b", true)
		b = c.start("b", b.disk, nil)
		c.eventually("b knows that it is left out", func() bool { return b.replica().Status().Role == replication.Outside })
		wantRefusal("a command of an earlier epoch")
	})
}

// The member may have the only copy of what is left. And the other member may have what this member has lost.
func TestDamagedMemberGivesNothingUp(t *testing.T) {
	onFakeTime(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		c.settled("a", "b")
		a, b := c.servers["a"], c.servers["b"]
		must(t, a.put(1, "x"))
		left := b.dat()
		must(t, a.put(2, "y"))
		c.wantAlike(a, b)
		c.mu.Lock()
		c.mute = true
		c.mu.Unlock()
		b.end()
		a.end()
		must(t, vfs.Replace(b.disk, testBase+".dat", 0o600, left))
		b = c.start("b", b.disk, nil)
		b.replica().beginAnew()
		if synctest.Wait(); !b.v.LostEnd() || !bytes.Equal(b.dat(), left) {
			t.Fatalf("the log has %d of %d bytes", len(b.dat()), len(left))
		}
		if err := b.set.AcceptGaps(t.Context(), b.v); !errors.Is(err, storage.ErrReadOnly) {
			t.Errorf("accepting the gaps: %v", err)
		}
	})
}
