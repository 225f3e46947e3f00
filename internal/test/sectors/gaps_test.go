package sectors

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/ops/backup"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
	"weed/storage"
	"weed/storage/offline"
)

// Every page of a log fails in turn, after a power cut that has taken the index file.
func TestGapIsNeverSilent(t *testing.T) {
	writes, filled := workload(60, 300, 10_000), vfs.NewMem()
	_, intact := openStore(t, filled)
	for _, w := range writes {
		apply(t, intact, w)
	}
	for page := int64(0); page < intact.SizeBytes(); page += vfs.PageBytes {
		for _, tornBytes := range []int{0, 3, 45} {
			t.Run(fmt.Sprint("page ", page, ", torn ", tornBytes), func(t *testing.T) {
				disk, hit := filled.Image(vfs.LoseUnsynced, nil), keysIn(intact, page, page+vfs.PageBytes)
				f, err := disk.OpenFile("/d/7.dat", os.O_RDWR, 0)
				must(t, err)
				_, err = f.WriteAt(make([]byte, tornBytes), intact.SizeBytes())
				must(t, errors.Join(err, f.Close(), disk.Spoil("/d/7.dat", page, vfs.BadSector{Stays: true})))
				wantRest := func(what string, v *storage.Volume, unknown bool) {
					t.Helper()
					for key, data := range latest(writes) {
						if n, _, err := v.Get(key, cookie, nil); data != nil && !hit[key] && (err != nil || !bytes.Equal(n.Data, data)) {
							t.Fatalf("%s: key %d has %d bytes, %v", what, key, len(n.Data), err)
						}
					}
					if _, _, err := v.Get(999, cookie, nil); errors.Is(err, storage.ErrNotFound) == unknown || v.Status().UnknownWrites != unknown {
						t.Fatalf("%s: an absent key gives %v; want unknown writes: %v", what, err, unknown)
					}
				}
				store, v := openTwice(t, disk)
				unknown := v.Status().UnknownWrites
				if wantRest("the copy", v, unknown); !unknown && len(hit) > 1 {
					t.Fatal("the gap is not reported")
				}

				saved, other := make([]byte, v.SizeBytes()), vfs.NewMem()
				for at := 0; at < len(saved); at += 1001 {
					_, err := v.SalvageFile(int64(at), saved[at:min(at+1001, len(saved))])
					must(t, err)
				}
				must(t, errors.Join(other.MkdirAll("/d", 0o700), offline.Receive(filesOn(other), bytes.NewReader(saved), v.SizeBytes(), true)))
				if _, restored := openTwice(t, other); tornBytes != 3 || len(hit) > 1 { // three bytes have no space for a mark, or for a write
					wantRest("the restored copy", restored, unknown)
				}

				move, err := store.BeginMove(v, 0, storage.Identity{})
				must(t, err)
				must(t, move.AcceptGaps())
				v, err = move.Finish()
				must(t, err)
				apply(t, v, write{998, content(1, 10)})
				must(t, store.Close())
				_, v = openStore(t, disk)
				wantRest("the accepted copy", v, false)
				must(t, v.Unwritable())
			})
		}
	}
}

// openTwice shows that a restart forgets nothing.
func openTwice(t *testing.T, disk *vfs.Mem) (*storage.Store, *storage.Volume) {
	store, _ := openStore(t, disk)
	must(t, store.Close())
	return openStore(t, disk)
}

// cutPower restarts a server without its unsynced bytes, and with a bad sector in a log.
func (c *cluster) cutPower(s *server, id uint32, share float64) {
	left := s.disk.Image(vfs.LoseUnsynced, nil)
	s.stop()
	s.disk = left
	fault{".dat", share, heals}.strike(c.T, s.disk, baseOf(id))
	c.start(s)
}

func (c *cluster) forBackups() *backup.Cluster {
	connected, err := backup.Connect(client.Config{Masters: []string{c.master}})
	must(c.T, err)
	c.Cleanup(func() { _ = connected.Close() })
	return connected
}

// The page in the middle of the log has all of key 3, and parts of its neighbors.
var aroundAGap = []write{{1, content(1, 9000)}, {2, content(2, 5000)}, {3, content(3, 100)}, {4, content(4, 5000)}, {5, content(5, 9000)}}

func (c *cluster) awaitStatuses(s *server, id uint32, want map[blob.Key]int) {
	c.Helper()
	for key, status := range want {
		c.eventually("a read", func() error { return c.wantStatus(s, "GET", "/"+fidOf(id, key), status) })
	}
}

func (c *cluster) giveUpUnknownWrites(s *server, id uint32) {
	c.Helper()
	c.awaitOutput("status", "Some writes to 1 volume are unknown", "giveup")
	c.awaitStatuses(s, id, map[blob.Key]int{1: 200, 2: 500, 3: 500, 4: 500, 5: 200, 99: 500})
	if _, err := c.client.GiveUpDamaged(c.Context(), s.address, id); err == nil {
		c.Fatal("the writes were given up without a warning")
	}
	c.awaitOutput("disk.giveup -yes", "are given up. Older versions of blobs, and deleted blobs, may be served")
	c.awaitStatuses(s, id, map[blob.Key]int{1: 200, 2: 404, 3: 404, 4: 404, 5: 200, 99: 404})
	c.want[id] = latest([]write{aroundAGap[0], {2, nil}, {3, nil}, {4, nil}, aroundAGap[4]})
}

func TestUnknownWritesAreBackedUpAndGivenUp(t *testing.T) {
	c, s := newCluster(t, 1)
	id := c.fill(1, "000", aroundAGap[:1])[0]
	from, to, options := c.forBackups(), &repo.Repo{Target: target.Dir(t.TempDir())}, backup.Options{Keep: repo.Keep{"": 1}}
	_, err := from.Backup(t.Context(), to, options)
	must(t, err)
	for _, w := range aroundAGap[1:] {
		c.write(id, w)
	}
	c.cutPower(s[0], id, 0.5)
	c.awaitOutput("status", "are unknown")
	saved, err := from.Backup(t.Context(), to, options)
	if points, _ := to.Points(t.Context()); len(points) != 2 || err == nil || !strings.Contains(err.Error(), "are unknown") {
		t.Fatalf("%d points, %v", len(points), err)
	}
	t.Run("restored", func(t *testing.T) {
		c, s := newCluster(t, 1)
		if err := (&backup.Source{Repo: to, Point: saved.Point}).RestoreCluster(t.Context(), c.forBackups()); !backup.IsLoss(err) {
			t.Fatalf("the restore must name the loss of raw blobs: %v", err)
		}
		c.giveUpUnknownWrites(s[0], id)
	})
	c.giveUpUnknownWrites(s[0], id)
	c.write(id, write{99, content(99, 100)})
	c.eventually("a whole backup", func() error {
		_, err := from.Backup(t.Context(), to, backup.Options{})
		return err
	})
}

func TestLastCopyWithUnknownWritesGetsCopiesAgain(t *testing.T) {
	t.Parallel()
	for _, returns := range []bool{false, true} {
		t.Run(fmt.Sprint("the old server returns: ", returns), func(t *testing.T) {
			c, s := newCluster(t, 2)
			id := c.fill(1, "001", aroundAGap)[0]
			c.awaitMembers(s...)
			s[1].stop()
			c.awaitMembers(s[0])
			c.cutPower(s[0], id, 0.5)
			if c.giveUpUnknownWrites(s[0], id); returns {
				c.start(s[1])
				c.awaitOutput("status", "lacks acknowledged writes")
				c.eventually("the reclaim", func() error {
					_, err := c.shell(fmt.Sprint("volume.reclaim -yes ", id))
					return err
				})
				c.want[id][3], c.want[id][4] = aroundAGap[2].data, aroundAGap[3].data // key 2 was known, and was deleted
			} else {
				c.addServer()
			}
			c.awaitWhole()
		})
	}
}

func TestGapWithinOneBlobIsGivenUp(t *testing.T) {
	c, s := newCluster(t, 1)
	id := c.fill(1, "000", fewWrites)[0]
	c.cutPower(s[0], id, 0.3)
	c.awaitStatuses(s[0], id, map[blob.Key]int{1: 500, 99: 404})
	c.awaitOutput("disk.giveup -yes", "1 lost blob of volume")
	c.want[id][1] = nil
	if c.write(id, write{99, content(99, 100)}); len(c.lostOn(s[0], id)) > 0 {
		t.Error("other blobs are lost")
	}
}

func TestBadSectorIsNeverSentAsZeros(t *testing.T) {
	disk := vfs.NewMem()
	_, v := openStore(t, disk)
	apply(t, v, write{1, content(1, 20_000)}) // the index file does not know it yet
	fault{".dat", 0.5, heals}.strike(t, disk, "/d/7")
	_, forCopy := v.SalvageLog(storage.SuperblockSize, make([]byte, v.SizeBytes()-storage.SuperblockSize), storage.Origin{})
	if _, forBackup := v.SalvageFile(0, make([]byte, v.SizeBytes())); !errors.Is(forCopy, storage.ErrCorrupt) || !errors.Is(forBackup, storage.ErrCorrupt) {
		t.Errorf("the read for a new copy: %v; for a backup: %v", forCopy, forBackup)
	}
}
