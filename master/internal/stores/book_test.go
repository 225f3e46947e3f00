package stores

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/shared"
)

// leadElsewhere makes another master the leader. That master has no records, and can reach the former leader. It calls onUse whenever it
// reads, writes or sends its table.
func (f *fixture) leadElsewhere(onUse func()) {
	former := f.Node.Shared
	f.Node.Shared = shared.New(shared.Host{Dir: f.t.TempDir(), Log: f.Node.Log, Troubles: f.Node.Troubles, Clock: f.Node.Clock,
		Cluster: func() clusterid.ID { onUse(); return f.Node.ClusterID() },
		Others:  func() []string { return []string{"former:1"} },
		Post: func(_ context.Context, _ string, request, response *shared.Message) (err error) {
			*response, err = former.Serve(request)
			return err
		}})
	f.Controller = New(f.Term, NewBook(f.Node))
}

func TestEarlyReportKeepsTheLocksOfOtherMasters(t *testing.T) {
	f, lost := begin(t), old
	if _, err := f.addLocks(old.ID, []wire.LockedCollection{{Collection: "vault", Bucket: wire.LockedBucket{Name: "backups"}}}); err != nil {
		t.Fatal(err)
	}
	f.Pass(time.Minute)
	f.leadElsewhere(func() {})
	forced := empty("b:1")
	forced.Forced, lost.LostFiles = true, 2
	f.want("pending", forced)
	f.want("accepted", lost)
	f.warns(wire.StoreLostFiles)
	if err := f.UnlessLocked("vault", func() error { return nil }); !errors.Is(err, node.ErrRefused) {
		t.Errorf("the deletion of a collection with locked data: %v", err)
	}
}

func TestStatusDoesNotWaitForTheDisk(t *testing.T) {
	f, onUse := begin(t), func() {}
	f.leadElsewhere(func() { onUse() })
	f.want("accepted", old)

	hangs, resumes, reported := make(chan struct{}), make(chan struct{}), make(chan struct{})
	onUse = sync.OnceFunc(func() { close(hangs); <-resumes })
	second := old
	second.Server, second.LostFiles = "b:1", 2
	go func() {
		defer close(reported)
		f.Report(&second)
	}()
	defer func() { close(resumes); <-reported }()
	select {
	case <-hangs:
	case <-reported:
		t.Fatal("the new server has got its verdict before its record was saved")
	}
	if !f.mu.TryLock() {
		t.Fatal("the controller is locked while the file is written")
	}
	f.mu.Unlock()
	f.want("accepted", old)
	f.warns(wire.StoreLostFiles)
}
