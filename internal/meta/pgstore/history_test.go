//go:build integration

package pgstore

import (
	"sync"
	"sync/atomic"
	"testing"

	"weed/filer/objects"
	"weed/filer/objects/objectstest"
	"weed/internal/test/pgtest"
)

func TestVersions(t *testing.T) {
	t.Parallel()
	objectstest.Versions(t, open(t, pgtest.Start(t, "fsync=off").URL("postgres"), objectstest.Options()))
}

// TestHistories judges what the clients of two gateways see while the server crashes, and then fails over to a synchronous standby.
// In the end no chunk may be lost or leaked.
func TestHistories(t *testing.T) {
	t.Parallel()
	t.Run("conditional writes", func(t *testing.T) {
		underFaults(t, func(at func(client int) *objects.Buckets) map[string]string {
			_, err := at(-1).Create(t.Context(), "b", objects.Bucket{})
			must(t, err)
			return objectstest.Clients(t, 4, 60, at)
		})
	})
	t.Run("versions", func(t *testing.T) {
		underFaults(t, func(at func(client int) *objects.Buckets) map[string]string {
			objectstest.VersionClients(t, 4, 60, at)
			return nil
		})
	})
}

// underFaults runs clients, which return the ETags that they have left.
func underFaults(t *testing.T, clients func(at func(client int) *objects.Buckets) map[string]string) {
	primary, blobs := pgtest.Start(t, "fsync=off"), objectstest.NewDisk()
	standby := primary.Standby(true)
	url := pgtest.URL(primary.Addr()+","+standby.Addr(), "postgres")
	handle := func() (*Store, *objects.Buckets) {
		s := open(t, url, objectstest.Options())
		b, err := objectstest.Open(blobs, s)
		must(t, err)
		return s, b
	}
	s, first := handle()
	_, second := handle()
	const restartAt, failoverAt = 40, 90
	var calls atomic.Int64
	var down sync.RWMutex // calls in flight meet the fault, and later ones wait for its end
	last := clients(func(client int) *objects.Buckets {
		if client < 0 {
			return first
		}
		if n := calls.Add(1); n == restartAt || n == failoverAt {
			down.Lock()
			if primary.Kill(); n == restartAt {
				primary.Restart()
			} else {
				standby.Promote()
			}
			down.Unlock()
		}
		down.RLock()
		defer down.RUnlock()
		return []*objects.Buckets{first, second}[client%2]
	})
	if calls.Load() < failoverAt {
		t.Fatalf("the clients have ended after %d calls", calls.Load())
	}
	objectstest.End(t, blobs, s, first, last)
}
