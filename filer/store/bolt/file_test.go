package bolt

import (
	"errors"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
	boltErrors "go.etcd.io/bbolt/errors"
)

func TestSnapshotsAreReusedButNeverStale(t *testing.T) {
	db, err := bbolt.Open(filepath.Join(t.TempDir(), fileName), 0o600, &bbolt.Options{NoSync: true, InitialMmapSize: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	f, key := &file{DB: db}, []byte("key")
	put := func(size int, meanwhile func()) {
		t.Helper()
		err := f.Update(func(tx *bbolt.Tx) error {
			meanwhile()
			_, _, err := prepare(tx)
			return errors.Join(err, tx.Bucket(bucketNames[s3Rows]).Put(key, make([]byte, size)))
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
		if got := len(s.get(s3Rows, key)); got != size || s.get(s3Rows, key[:2]) != nil {
			t.Fatalf("the value has %d bytes, want %d, and none for a shorter key", got, size)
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
	put(4<<20, func() {}) // bbolt maps the file anew, and would wait for an idle snapshot
	f.giveBack(see(4 << 20))
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := f.borrow(); !errors.Is(err, boltErrors.ErrDatabaseNotOpen) {
		t.Errorf("after Close: %v", err)
	}
}
