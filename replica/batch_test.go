package replica

import (
	"runtime"
	"sync/atomic"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage"
)

func TestWaitingChunksShareOneSync(t *testing.T) {
	const chunks = 3 // what follows the first chunk of 16 MiB
	disk := vfs.NewMem()
	s, v := createTestVolume(t, disk, storage.Config{Sync: storage.SyncAlways})
	defer s.Close()
	var syncs atomic.Int32
	began, goOn := make(chan struct{}), make(chan struct{})
	disk.SetFault(func(op vfs.Op) error {
		if op.Is("*.dat", vfs.OpSync) && syncs.Add(1) == 1 {
			close(began)
			<-goOn
		}
		return nil
	})
	puts := []<-chan error{laterPut(v, 1, payload(1, 10))}
	<-began
	chunk := make([]byte, 4<<20)
	for i := range chunks {
		puts = append(puts, laterPut(v, blob.Key(2+i), chunk))
	}
	for v.Queued() < chunks {
		runtime.Gosched()
	}
	close(goOn)
	for _, put := range puts {
		if err := <-put; err != nil {
			t.Error(err)
		}
	}
	if n := syncs.Load() - 1; n != 1 {
		t.Errorf("%d chunks have cost %d syncs", chunks, n)
	}
}
