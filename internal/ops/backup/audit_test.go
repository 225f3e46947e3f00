package backup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/meta/kv/memkv"
	"weed/internal/meta/kvstore"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
	"weed/internal/task/pace"
	"weed/storage/record"
)

func putRecord(key blob.Key, size int) []byte {
	var r record.Encoded
	data := bytes.Repeat([]byte{0xee}, size)
	_ = r.EncodePut(record.Version3, &record.Needle{Key: key, Cookie: 9, Data: data, Checksum: record.Checksum(data)})
	r.Stamp(1 << 20)
	return r.AppendTo(nil)
}

// fileValue returns a file without attributes, as filer/FORMAT.md describes it.
func fileValue(fid blob.FileID, expires int64) []byte {
	value := binary.AppendVarint([]byte{0: 1, 10: 0}, expires)
	return codec.AppendChunks(append(value, 0, 0), []codec.Chunk{{FID: fid, Size: 1}})
}

// verifyStore saves a store with volume 1, in which key 1 is live and key 2 is deleted, and returns the verdict of Verify.
func verifyStore(t *testing.T, s *kvstore.Store) (verdict error) {
	t.Helper()
	ctx, r := t.Context(), &repo.Repo{Target: target.Dir(t.TempDir())}
	run, err := r.Begin(ctx, "000102030405060708090a0b0c0d0e0f", true)
	check(t, err)
	tombstone := make([]byte, record.LengthOf(record.Version3, 0))
	copy(tombstone, putRecord(2, 1)[:12])
	segment, err := run.Put(ctx, slices.Concat(putRecord(1, 1), putRecord(2, 1), tombstone))
	check(t, err)
	log, err := run.Chain(ctx, []repo.Segment{segment})
	check(t, err)
	run.Draft.Volumes = []repo.Volume{{ID: 1, Head: record.Superblock{Version: record.Version3}.AppendBinary(nil), Log: log}}
	run.Draft.Stores = make([]repo.Names, 1)
	j := &job{Options: &Options{}, repo: r, run: run}
	check(t, errors.Join((&namesScan{job: j, store: s, names: &run.Draft.Stores[0], meter: j.Begin("", -1)}).run(ctx), run.Publish(ctx)))
	if err := Verify(ctx, r, pace.Pace{}, func(_ repo.Entry, err error) { verdict = err }); (err == nil) != (verdict == nil) {
		t.Errorf("Verify returns %v after %v", err, verdict)
	}
	return verdict
}

func TestAPointNeedsTheChunksOfItsFiles(t *testing.T) {
	gone := blob.FileID{Volume: 2, Key: 1, Cookie: 9}
	for name, c := range map[string]struct {
		dir           store.Path
		fid           blob.FileID
		expires       int64
		removed, lost bool
	}{
		"saved":           {dir: "/a", fid: blob.FileID{Volume: 1, Key: 1, Cookie: 9}},
		"another cookie":  {dir: "/a", fid: blob.FileID{Volume: 1, Key: 1, Cookie: 8}, lost: true},
		"deleted":         {dir: "/a", fid: blob.FileID{Volume: 1, Key: 2, Cookie: 9}, lost: true},
		"never written":   {dir: "/a", fid: blob.FileID{Volume: 1, Key: 3, Cookie: 9}, lost: true},
		"no volume":       {dir: "/a", fid: gone, lost: true},
		"expired":         {dir: "/a", fid: gone, expires: 1},
		"not yet expired": {dir: "/a", fid: gone, expires: time.Now().Add(time.Hour).Unix(), lost: true},
		"moved aside":     {dir: "/lost+found", fid: gone},
		"not yet swept":   {dir: "/a", fid: gone, removed: true},
	} {
		s := kvstore.New(memkv.New(), store.Options{})
		put := func(path store.Path, r store.Record) store.Version {
			version, err := s.Put(t.Context(), path, 0, r, store.Effects{})
			check(t, err)
			return version
		}
		top := put(c.dir, store.Record{Dir: true})
		put(c.dir+"/b", store.Record{Dir: true})
		put(c.dir+"/b/file", store.Record{Value: fileValue(c.fid, c.expires)})
		if c.removed {
			check(t, s.RemoveTree(t.Context(), c.dir, top))
		}
		if err := verifyStore(t, s); (err != nil) != c.lost || c.lost && !strings.Contains(err.Error(), `1 file or object: "/a/b/file"`) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestNamedChunksBeyondTheMemory(t *testing.T) {
	const count = 3 * scratchBytes / itemBytes
	var n namedChunks
	defer n.scratch.close()
	for i := range count {
		if err := n.add(&codec.Chunk{FID: blob.FileID{Volume: blob.VolumeID(1 + i%2), Key: blob.Key(i)}}); err != nil {
			t.Fatal(err)
		}
	}
	next := blob.Key(1)
	check(t, n.each(2, func(it item) error {
		if next += 2; it.key != next-2 {
			return errors.New("a chunk is missing")
		}
		return nil
	}))
	if next < count || n.scratch.end == 0 {
		t.Errorf("the chunks end at %d, and the file has %d bytes", next, n.scratch.end)
	}
}

// salvaged returns the keys of a damaged log, which is saved as two segments of one run.
func salvaged(t *testing.T, log []byte) (keys []blob.Key) {
	t.Helper()
	pieces := [][]byte{log[:len(log)/2], log[len(log)/2:]}
	x := &inventory{read: func(s repo.Segment) ([]byte, error) { return pieces[s.Number], nil }}
	v := &repo.Volume{Head: record.Superblock{Version: record.Version3}.AppendBinary(nil), Damage: 8}
	run := []repo.Segment{{Bytes: int64(len(pieces[0]))}, {Ref: repo.Ref{Number: 1}, Bytes: int64(len(pieces[1])), Continues: true}}
	check(t, x.each(v, run, func(it item) { keys = append(keys, it.key) }))
	return keys
}

func TestOnlySoundRecordsCount(t *testing.T) {
	long, headless := putRecord(1, 1000), slices.Concat(putRecord(1, 10), putRecord(2, 1000), putRecord(3, 10))
	if keys := salvaged(t, long); !slices.Equal(keys, []blob.Key{1}) {
		t.Errorf("a long record: %v", keys)
	}
	if long[900]++; salvaged(t, long) != nil {
		t.Error("a damaged record counts")
	}
	headless[12] = 0x7f
	if keys := salvaged(t, headless); !slices.Equal(keys, []blob.Key{2, 3}) {
		t.Errorf("after a damaged length: %v", keys)
	}
}

func FuzzInventory(f *testing.F) {
	f.Add(slices.Concat(putRecord(1, 10), putRecord(2, 100)))
	f.Fuzz(func(t *testing.T, log []byte) {
		if n := max(len(salvaged(t, log)), len(appendRecords(nil, record.Version3, log))/itemBytes); n > len(log)/record.HeaderSize {
			t.Errorf("%d bytes have %d records", len(log), n)
		}
	})
}
