//go:build integration

package redis

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/filer/objects/objectstest"
	"weed/internal/test/redistest"
)

// TestHistoryOfTwoFilers judges what clients of two handles on one server see of conditional writes, deletes and
// completions. Answers are lost, and the server is killed now and then.
func TestHistoryOfTwoFilers(t *testing.T) {
	underKills(t, func(at func(client int) *objects.Buckets) map[string]string {
		if _, err := at(-1).Create(context.Background(), "b", objects.Bucket{}); err != nil {
			t.Fatal(err)
		}
		return objectstest.Clients(t, 4, 60, at)
	})
}

func TestHistoryOfVersions(t *testing.T) {
	underKills(t, func(at func(client int) *objects.Buckets) map[string]string {
		objectstest.VersionClients(t, 4, 60, at)
		return nil
	})
}

// underKills runs clients, which return the ETags that they have left.
func underKills(t *testing.T, clients func(at func(client int) *objects.Buckets) map[string]string) {
	ctx, server, blobs := context.Background(), redistest.Start(t), objectstest.NewDisk()
	open(t, server, "") // waits until the server answers
	handle := func(oneIn int) (*Store, *objects.Buckets) {
		s, err := Open(ctx, Config{Addr: server.Addr()}, objectstest.Options())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		b, err := objectstest.Open(blobs, objectstest.Lossy{Store: s, OneIn: oneIn})
		if err != nil {
			t.Fatal(err)
		}
		return s, b
	}
	first, b := handle(40)
	_, second := handle(40)
	buckets := []*objects.Buckets{b, second}
	var calls atomic.Int64
	var restarting sync.RWMutex
	last := clients(func(client int) *objects.Buckets {
		if client < 0 {
			_, sound := handle(0)
			return sound
		}
		if calls.Add(1)%70 == 0 {
			restarting.Lock()
			server.Kill()
			server.Restart()
			look := time.NewTicker(10 * time.Millisecond)
			for deadline := time.Now().Add(30 * time.Second); first.Ping(ctx) != nil && time.Now().Before(deadline); <-look.C {
			}
			look.Stop()
			restarting.Unlock()
		}
		restarting.RLock() // a call that is under way meanwhile meets the server's end
		defer restarting.RUnlock()
		return buckets[client%2]
	})
	s, b := handle(0) // whose connections no restart has broken
	objectstest.End(t, blobs, s, b, last)
}
