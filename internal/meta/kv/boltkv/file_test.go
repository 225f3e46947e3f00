package boltkv

import (
	"errors"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
	boltErrors "go.etcd.io/bbolt/errors"

	"weed/internal/meta/kv"
)

func TestSnapshotsAreReusedButNeverStale(t *testing.T) {
	f, err := openBolt(filepath.Join(t.TempDir(), FileName), bbolt.Options{NoSync: true, InitialMmapSize: 1 << 20})
	if err == nil {
		f.legacy = true
		err = f.prepare(newHeader())
	}
	if err != nil {
		t.Fatal(err)
	}
	put := func(size int, meanwhile func()) {
		t.Helper()
		err := f.Update(func(tx *bbolt.Tx) error {
			meanwhile()
			return tx.Bucket([]byte(kv.Bodies.String())).Put([]byte("key"), make([]byte, size))
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	see := func(size int) *snapshot {
		t.Helper()
		s, err := f.borrow()
		if err != nil {
			t.Fatal(err)
		}
		value, _ := s.get(kv.Bodies, "key")
		if other, err := s.get(kv.Bodies, "ke"); len(value) != size || other != nil || err != nil {
			t.Fatalf("the value has %d bytes, want %d, and none for a shorter key: %v", len(value), size, err)
		}
		return s
	}
	put(1, func() {})
	old := see(1)
	if f.giveBack(old); see(1) != old {
		t.Error("an idle snapshot was not used again")
	}
	var late *snapshot
	put(2, func() { late = see(1); f.giveBack(see(1)) })
	f.giveBack(old)
	f.giveBack(late)
	f.giveBack(see(2))
	put(4<<20, func() {}) // bbolt maps the file again, and would wait for an idle snapshot
	f.giveBack(see(4 << 20))
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := f.borrow(); !errors.Is(err, boltErrors.ErrDatabaseNotOpen) {
		t.Errorf("after Close: %v", err)
	}
}
