package boltkv

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/store"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
)

func TestEmptyKeyInAnEmptyTable(t *testing.T) {
	s := open(t, t.TempDir())
	err := s.View(t.Context(), func(r kv.Reader) error {
		if value := r.Get(kv.Buckets, ""); value != nil {
			t.Errorf("found %q", value)
		}
		return nil
	})
	if err := errors.Join(err, s.Engine.Damage()); err != nil {
		t.Error(err)
	}
}

func TestPanicOfAReadIsNoDamageUnlessACheckFindsSome(t *testing.T) {
	image := sample(t, false)
	synctest.Test(t, func(t *testing.T) {
		s, err := openImage(t, image)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		panicAndWait := func(d time.Duration) error {
			if err := s.View(t.Context(), func(kv.Reader) error { panic("a bug") }); !errors.Is(err, errPanicked) {
				t.Fatalf("the read: %v", err)
			}
			time.Sleep(d)
			synctest.Wait()
			return s.Engine.Damage()
		}
		if err := errors.Join(panicAndWait(time.Minute), s.AddDrops(t.Context(), []string{"f"})); err != nil {
			t.Fatalf("an intact file: %v", err)
		}

		raw, err := os.OpenFile(filepath.Join(s.dir, FileName), os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer raw.Close()
		for at := range image {
			if bytes.HasPrefix(image[at:], []byte("object-100")) {
				raw.WriteAt([]byte("X"), int64(at))
			}
		}
		if err := panicAndWait(time.Minute); err != nil {
			t.Errorf("a second check has begun at once: %v", err)
		}
		if err := panicAndWait(suspicionRest); !errors.Is(err, store.ErrDamaged) {
			t.Errorf("a damaged file: %v", err)
		}
	})
}

// TestCheckBesideWritesFindsNoDamage: flushes free and reuse pages, which the check must not take for damage.
func TestCheckBesideWritesFindsNoDamage(t *testing.T) {
	s := small(t, t.TempDir(), config{disk: vfs.NewMem(), logBytes: 16 << 10, startCheck: time.Minute})
	done := make(chan struct{})
	var checks sync.WaitGroup
	defer checks.Wait()
	defer close(done)
	checks.Go(func() {
		for {
			if err := s.file().checkPagesWhileOpen(t.Context()); err != nil {
				t.Error(err)
				return
			}
			select {
			case <-done:
				return
			default:
			}
		}
	})
	for i := range 600 {
		err := s.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
			txn.Put(kv.Bodies, fmt.Sprint(i), make([]byte, 3000))
			txn.Delete(kv.Bodies, fmt.Sprint(i-100))
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
