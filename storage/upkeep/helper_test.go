package upkeep

import (
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage"
	"weed/storage/idxfile"
)

// The tests here are about checksums. Those that fail the disk below compactions and repairs are in package storage, which they
// look into.

const cookie = 0x637037d6

// copyOnDisk is volume 7 on a disk of its own. The test is its writer.
type copyOnDisk struct {
	*storage.Volume
	*Keeper
	t    *testing.T
	disk *vfs.Mem
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open opens the volume, or makes it.
func open(t *testing.T, disk *vfs.Mem) *copyOnDisk {
	t.Helper()
	s, err := storage.OpenStore(disk, []storage.Directory{{Path: "/d", MaxVolumes: 1}}, storage.Config{})
	must(t, err)
	v, ok := s.Volume(7)
	if !ok {
		v, err = s.Create(7, "", blob.Placement{}, blob.TTL{})
		must(t, err)
	}
	return &copyOnDisk{v, Alone(v), t, disk}
}

// restarted returns the copy as a process finds it after this one was killed, and after a change of its files.
func (c *copyOnDisk) restarted(change ...func(*copyOnDisk)) *copyOnDisk {
	c.t.Helper()
	left := &copyOnDisk{t: c.t, disk: c.disk.Image(vfs.LoseNothing, nil)}
	for _, f := range change {
		f(left)
	}
	return open(c.t, left.disk)
}

func dataOf(key blob.Key) []byte { return bytes.Repeat([]byte{byte(key)}, 10+int(key)%20) }

// put appends a blob, or a tombstone for nil.
func (c *copyOnDisk) put(key blob.Key, data []byte) {
	c.t.Helper()
	var change storage.Change
	if data == nil {
		c.PrepareDelete(&change, key, cookie)
	} else {
		must(c.t, c.PreparePut(&change, &storage.Needle{Key: key, Cookie: cookie, Data: data, Name: []byte("a name")}))
	}
	must(c.t, c.Log().Append([]*storage.Change{&change}, nil))
	must(c.t, errors.Join(change.Err, c.Sync()))
	c.Log().Publish(change.End())
	c.Log().Flush(true)
}

// filled has 200 puts and 22 deletes. Commit 0.1.0 has written the same into testdata.
func filled(t *testing.T) *copyOnDisk {
	t.Helper()
	c := open(t, vfs.NewMem())
	for key := blob.Key(1); key <= 200; key++ {
		if c.put(key, dataOf(key)); key%9 == 0 {
			c.put(key-1, nil)
		}
	}
	return c
}

func (c *copyOnDisk) want(key blob.Key, data []byte) {
	c.t.Helper()
	if n, _, err := c.Get(key, cookie, nil); !bytes.Equal(n.Data, data) || errors.Is(err, storage.ErrNotFound) != (data == nil) {
		c.t.Fatalf("key %d: %q, %v; want %q", key, n.Data, err, data)
	}
}

func (c *copyOnDisk) wantFilled() {
	c.t.Helper()
	for key := blob.Key(1); key <= 200; key++ {
		if key%9 == 8 {
			c.want(key, nil)
		} else {
			c.want(key, dataOf(key))
		}
	}
	must(c.t, c.CheckPut())
}

// file returns nil for one that is not there.
func (c *copyOnDisk) file(ext string) []byte {
	f, err := c.disk.OpenFile("/d/7"+ext, os.O_RDONLY, 0)
	if err != nil {
		return nil
	}
	b, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
	must(c.t, errors.Join(err, f.Close()))
	return b
}

func (c *copyOnDisk) wantSame(other *copyOnDisk, extensions ...string) {
	c.t.Helper()
	for _, ext := range extensions {
		if !bytes.Equal(c.file(ext), other.file(ext)) {
			c.t.Fatalf("the %s files differ", ext)
		}
	}
}

func replace(ext string, b []byte) func(*copyOnDisk) {
	return func(c *copyOnDisk) {
		f, err := c.disk.OpenFile("/d/7"+ext, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o644)
		must(c.t, err)
		_, err = f.WriteAt(b, 0)
		must(c.t, errors.Join(err, f.Sync(), f.Close()))
	}
}

func flip(ext string, at int64, bits byte) func(*copyOnDisk) {
	return func(c *copyOnDisk) { must(c.t, c.disk.Corrupt("/d/7"+ext, at, bits)) }
}

// stored returns the rows as the files have them.
func (c *copyOnDisk) stored() (rows []idxfile.Row) {
	for r := c.Log().Snapshot().Read(0); r.Next(); {
		rows = append(rows, r.Row)
	}
	return rows
}

// wantRanks counts the sums that are not known, secondhand and firsthand.
func (c *copyOnDisk) wantRanks(want ...int) {
	c.t.Helper()
	got := make([]int, 3)
	for _, row := range c.stored() {
		got[rank(row.Sum)]++
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("sums by rank: %v, want %v", got, want)
	}
}

func (c *copyOnDisk) read(p []byte, offset int64) error {
	_, err := c.ReadFile(offset, p)
	return err
}

// outcome counts records that a scrub has mended, those that it has left damaged, and entries that it has mended.
type outcome struct{ mended, left, entries int }

// scrub does what a server does that has these other copies.
func (c *copyOnDisk) scrub(others ...*copyOnDisk) (o outcome, err error) {
	o.entries, err = c.Scrub(ScrubOptions{End: c.SizeBytes(), Reached: func(int64) {},
		Found: func(d storage.Damage) bool {
			for _, other := range others {
				if _, err := c.Mend(d, c.SizeBytes(), other.read); err == nil && !d.InVain {
					o.mended++
					return true
				}
			}
			o.left++
			return false
		},
		Others: func(first int64) (all []Sums) {
			for i, other := range others {
				rows, err := other.Rows(first)
				must(c.t, err)
				all = append(all, Sums{})
				for _, row := range rows {
					all[i][row.Offset] = row.Sum
				}
			}
			return all
		}})
	return o, err
}

func (c *copyOnDisk) wantScrub(want outcome, others ...*copyOnDisk) {
	c.t.Helper()
	if got, err := c.scrub(others...); got != want || err != nil {
		c.t.Fatalf("scrub: %+v, %v; want %+v", got, err, want)
	}
}
