package sectors

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage"
	"weed/storage/offline"
	"weed/storage/record"
	"weed/storage/upkeep"
)

const cookie = 0x637037d6

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// content returns bytes that do not compress.
func content(seed, size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(b)
	b[0] = 0x80
	return b
}

// A write puts a blob, or deletes it if data is nil.
type write struct {
	key  blob.Key
	data []byte
}

// workload has small blobs, newer versions and deletions in every page. Key 1 is a large blob in the first half of the log.
func workload(blobs, size, large int) (all []write) {
	for i := 2; i <= blobs; i++ {
		switch all = append(all, write{blob.Key(i), content(i, size+i%size)}); {
		case i == blobs/4:
			all = append(all, write{1, content(1, large)})
		case i%4 == 0:
			all = append(all, write{blob.Key(i / 2), content(i+1, size)})
		case i%4 == 2 && i > 2:
			all = append(all, write{blob.Key(i / 2), nil})
		}
	}
	return all
}

func latest(writes []write) map[blob.Key][]byte {
	want := map[blob.Key][]byte{}
	for _, w := range writes {
		want[w.key] = w.data
	}
	return want
}

// A fault is damage at a share of a file's length.
type fault struct {
	extension string
	share     float64
	kind      faultKind
}

type faultKind string

const (
	heals      faultKind = "a bad sector"
	stays      faultKind = "a sector that stays bad"
	wrongBytes faultKind = "four wrong bytes"
)

func (f fault) String() string { return fmt.Sprint(f.kind, " at ", f.share, " of ", f.extension) }

// strike returns the range that is damaged.
func (f fault) strike(t *testing.T, disk *vfs.Mem, base string) (from, to int64) {
	t.Helper()
	info, err := disk.Stat(base + f.extension)
	must(t, err)
	if f.kind != wrongBytes {
		from = vfs.PageOf(int64(f.share * float64(info.Size()-1)))
		must(t, disk.Spoil(base+f.extension, from, vfs.BadSector{Stays: f.kind == stays}))
		return from, from + vfs.PageBytes
	}
	from = int64(f.share * float64(info.Size()-48)) // the end of a log has a time, which a blob can do without
	for i := range int64(4) {
		must(t, disk.Corrupt(base+f.extension, from+i, 0x55))
	}
	return from, from + 4
}

func filesOn(disk *vfs.Mem) storage.Files { return storage.Files{FS: disk, Dir: "/d", ID: 7} }

func openStore(t *testing.T, disk *vfs.Mem) (*storage.Store, *storage.Volume) {
	t.Helper()
	store, err := storage.OpenStore(disk, []storage.Directory{{Path: "/d", MaxVolumes: 2}, {Path: "/e", MaxVolumes: 1}}, storage.Config{})
	must(t, err)
	t.Cleanup(func() { _ = store.Close() })
	v, ok := store.Volume(7)
	if !ok {
		v, err = store.Create(7, "", blob.Placement{}, blob.TTL{})
		must(t, err)
	}
	return store, v
}

func apply(t *testing.T, v *storage.Volume, w write) {
	t.Helper()
	var c storage.Change
	if w.data != nil {
		must(t, v.PreparePut(&c, &storage.Needle{Key: w.key, Cookie: cookie, Data: w.data}))
	} else {
		offset, _ := v.OffsetOf(w.key)
		v.PrepareDelete(&c, w.key, cookie)
		c.GiveUp(offset)
	}
	must(t, errors.Join(v.Log().Append([]*storage.Change{&c}, nil), c.Err, v.Sync()))
	v.Log().Publish(v.Log().End())
}

// A trial is a copy with one fault.
type trial struct {
	*testing.T
	disk      *vfs.Mem
	store     *storage.Store
	v, intact *storage.Volume
	want      map[blob.Key][]byte
	mayFail   map[blob.Key]bool
}

// wantBlobs fails unless each blob is right, or gives an error because the fault is in its own record.
func (x *trial) wantBlobs(v *storage.Volume) {
	x.Helper()
	for key, data := range x.want {
		n, _, err := v.Get(key, cookie, nil)
		switch missing := errors.Is(err, storage.ErrNotFound); {
		case data == nil && missing, data != nil && err == nil && bytes.Equal(n.Data, data), err != nil && !missing && x.mayFail[key]:
		default:
			x.Fatalf("key %d: %d bytes, %v; want %d bytes", key, len(n.Data), err, len(data))
		}
	}
}

// scrub repairs a copy from the intact copy.
func (x *trial) scrub(v *storage.Volume) {
	x.Helper()
	keeper := upkeep.Alone(v)
	options := upkeep.ScrubOptions{End: v.SizeBytes(), Reached: func(int64) {}, Found: func(d storage.Damage) bool {
		_, err := keeper.Mend(d, v.SizeBytes(), func(p []byte, offset int64) error {
			_, err := x.intact.ReadFile(offset, p)
			return err
		})
		must(x.T, err)
		return true
	}}
	_, err := keeper.Scrub(options)
	must(x.T, err)
	clear(x.mayFail)
	x.wantBlobs(v)
}

// replicate creates a new copy, in pieces that end anywhere.
func (x *trial) replicate() {
	disk := vfs.NewMem()
	store, v := openStore(x.T, disk)
	for log := v.Log(); log.End() < x.v.LogLength(); log.Publish(log.End()) {
		piece := make([]byte, min(9001, x.v.LogLength()-log.End()))
		_, err := x.v.SalvageLog(log.End(), piece, storage.Origin{})
		must(x.T, errors.Join(err, log.Replicate(log.End(), piece, true)))
	}
	x.wantBlobs(v)
	// The log alone has to know what is lost.
	must(x.T, errors.Join(store.Close(), disk.Remove("/d/7.idx"), disk.Remove("/d/7.crc")))
	_, v = openStore(x.T, disk)
	// The new copy of a restored volume takes the other copy's revision in this way.
	_, err := upkeep.Alone(v).Compact(upkeep.CompactOptions{Follow: &storage.Origin{Revision: 1}})
	must(x.T, err)
	if x.wantBlobs(v); v.ReadOnly() != 0 || len(x.mayFail) > 0 && !v.HasMarks() {
		x.Errorf("the new copy is read-only: %q; has marks: %v", v.ReadOnly(), v.HasMarks())
	}
	x.export(v)
	if x.scrub(v); v.HasMarks() {
		x.Error("a repaired copy still keeps earlier releases out")
	}
}

// export fails unless the tools list each intact blob once, and no other blob.
func (x *trial) export(v *storage.Volume) {
	left := maps.Clone(x.want)
	maps.DeleteFunc(left, func(key blob.Key, data []byte) bool { return data == nil || x.mayFail[key] })
	must(x.T, offline.List(v, func(r offline.Record) error {
		if !r.Deleted {
			if data, ok := left[r.Key]; !ok || !bytes.Equal(r.Data, data) {
				return fmt.Errorf("key %d is listed with %d bytes", r.Key, len(r.Data))
			}
			delete(left, r.Key)
		}
		return nil
	}, func(storage.Damage) error { return nil }, func(int64) error { return nil }))
	if len(left) > 0 {
		x.Errorf("%d blobs are not listed", len(left))
	}
}

func (x *trial) move(dir int) {
	move, err := x.store.BeginMove(x.v, dir, storage.Identity{})
	must(x.T, err)
	v, err := move.Finish()
	must(x.T, err)
	x.wantBlobs(v)
	x.scrub(v)
}

func (x *trial) compact() {
	if len(x.mayFail) > 0 {
		if _, err := upkeep.Alone(x.v).Compact(upkeep.CompactOptions{}); !errors.Is(err, storage.ErrCorrupt) {
			x.Fatalf("a compaction with lost blobs: %v", err)
		}
	}
	for key := range x.mayFail {
		apply(x.T, x.v, write{key, nil})
		x.want[key] = nil
	}
	apply(x.T, x.v, write{9999, content(1, 10)})
	x.want[9999] = content(1, 10)
	_, err := upkeep.Alone(x.v).Compact(upkeep.CompactOptions{})
	must(x.T, err)
	x.wantBlobs(x.v)
}

var readers = map[string]func(*trial){
	"a scrub": func(x *trial) {
		x.wantBlobs(x.v)
		x.scrub(x.v)
		for _, extension := range []string{".dat", ".idx", ".crc"} {
			if bad := x.disk.BadPages("/d/7" + extension); len(bad) > 0 {
				x.Errorf("%s still has the bad pages %v", extension, bad)
			}
		}
	},
	"a new copy":   (*trial).replicate,
	"an export":    func(x *trial) { x.export(x.v) },
	"a move":       func(x *trial) { x.move(1) },
	"new files":    func(x *trial) { x.move(0) },
	"a compaction": (*trial).compact,
}

func TestBadSectorCostsOnlyItsOwnBlobs(t *testing.T) {
	writes, filled := workload(750, 40, 20_000), vfs.NewMem() // three pages of `.crc`
	_, intact := openStore(t, filled)
	for _, w := range writes {
		apply(t, intact, w)
	}
	intact.Log().Flush(true)
	for _, extension := range []string{".dat", ".idx", ".crc"} {
		for _, share := range []float64{0, 0.3, 0.6, 1} {
			for name, read := range readers {
				for _, restarts := range []bool{false, true} {
					f := fault{extension, share, heals}
					t.Run(fmt.Sprint(f, ", ", name, ", restart ", restarts), func(t *testing.T) {
						x := &trial{T: t, disk: filled.Image(vfs.LoseNothing, nil), intact: intact, want: latest(writes)}
						if !restarts {
							x.store, x.v = openStore(t, x.disk)
						}
						if from, to := f.strike(t, x.disk, "/d/7"); extension == ".dat" {
							x.mayFail = keysIn(intact, from, to)
						}
						if restarts {
							x.store, x.v = openStore(t, x.disk)
						}
						read(x)
					})
				}
			}
		}
	}
}

// keysIn returns the live blobs whose records overlap a range.
func keysIn(v *storage.Volume, from, to int64) map[blob.Key]bool {
	keys := map[blob.Key]bool{}
	for key, place := range v.Log().Snapshot().Index.All() {
		at := int64(place.Offset) * record.Alignment
		if at < to && from < at+record.LengthOf(storage.CurrentVersion, storage.Size(place.Size)) {
			keys[key] = true
		}
	}
	return keys
}

func TestUnreadableEndIsNotTorn(t *testing.T) {
	for _, elsewhere := range []bool{false, true} {
		disk := vfs.NewMem()
		_, v := openStore(t, disk)
		must(t, v.Log().Save(nil, elsewhere))
		for key := range 10 {
			apply(t, v, write{blob.Key(key + 1), content(key, 3000)})
		}
		disk = disk.Image(vfs.LoseUnsynced, nil) // no index file knows the records
		fault{".dat", 1, heals}.strike(t, disk, "/d/7")
		store, again := openStore(t, disk)
		_, _, first := again.Get(1, cookie, nil)
		if _, _, last := again.Get(10, cookie, nil); again.SizeBytes() != v.SizeBytes() || first != nil || !vfs.IsUnreadable(last) {
			t.Errorf("%d of %d bytes are left; the first blob: %v; the last: %v", again.SizeBytes(), v.SizeBytes(), first, last)
		}
		must(t, store.Close())
		tool, err := offline.Lock(filesOn(disk), storage.Config{})
		must(t, err)
		if fixed, err := tool.Fix(func(_, _ int64) error { return nil }); err != nil || fixed.Live != 9 {
			t.Errorf("weed fix finds %d blobs, %v", fixed.Live, err)
		}
	}
}

func TestDiskThatFailsEveryReadLosesNoRecord(t *testing.T) {
	disk := vfs.NewMem()
	_, v := openStore(t, disk)
	apply(t, v, write{1, content(1, 100)})
	v.Log().Flush(true)
	disk.SetFault(func(op vfs.Op) error {
		if op.Is("7.dat", vfs.OpRead) || op.Is("7.meta", vfs.OpRead) { // the page cache still has the index file
			return syscall.EIO
		}
		return nil
	})
	if marked, err := v.SalvageFile(0, make([]byte, v.SizeBytes())); !vfs.IsUnreadable(err) {
		t.Errorf("marked %v, %v", marked, err)
	}
}

// cachingDisk has a page cache that hides a bad sector of `.crc` until the file leaves the cache.
type cachingDisk struct{ *vfs.Mem }

type cachedFile struct {
	vfs.File
	disk *vfs.Mem
}

func (d cachingDisk) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := d.Mem.OpenFile(name, flag, perm)
	if err != nil || name != "/d/7.crc" {
		return f, err
	}
	return cachedFile{f, d.Mem}, nil
}

func (f cachedFile) Uncache(_, _ int64) error {
	return f.disk.Spoil(f.Name(), 0, vfs.BadSector{Stays: true})
}

func TestScrubLooksBelowTheCacheOfIndexFiles(t *testing.T) {
	store, err := storage.OpenStore(cachingDisk{vfs.NewMem()}, []storage.Directory{{Path: "/d", MaxVolumes: 1}}, storage.Config{})
	must(t, err)
	v, err := store.Create(7, "", blob.Placement{}, blob.TTL{})
	must(t, err)
	apply(t, v, write{1, content(1, 100)})
	if err := v.Log().Snapshot().CheckFrame(nil); !errors.Is(err, storage.ErrCorrupt) {
		t.Errorf("the bad sector is not found: %v", err)
	}
	must(t, store.Close())
}
