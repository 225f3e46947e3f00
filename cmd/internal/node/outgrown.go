package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"time"

	"weed/client"
	"weed/cmd/internal/memlimit"
	"weed/internal/disk"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// ownMetadata is the copy of the metadata that a process keeps.
type ownMetadata struct {
	dir, server string
	// copies is how many copies share the machine's memory. flag puts the metadata on an SSD.
	copies int
	flag   string
}

// outgrown returns nil unless the metadata is on a spinning disk, and larger than the memory. Each lookup then waits for a seek.
func (m *ownMetadata) outgrown(memoryBytes int64, spins func(dir string) bool) *wire.Outgrown {
	info, err := os.Stat(filepath.Join(m.dir, boltkv.FileName))
	if err != nil || memoryBytes == 0 || info.Size()*int64(m.copies) <= memoryBytes || !spins(m.dir) {
		return nil
	}
	return &wire.Outgrown{Bytes: uint64(info.Size()), Copies: m.copies, MemoryBytes: uint64(memoryBytes), Flag: m.flag}
}

// withAdvice tells the masters while run runs that the metadata has outgrown the memory. m may be nil.
func (n node) withAdvice(ctx context.Context, m *ownMetadata, run func() error) error {
	if m == nil {
		return run()
	}
	c, err := client.New(client.Config{Masters: []string{m.server}, Trust: n.guard.Peers()})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var reporting sync.Mutex // the look at a disk that hangs must not keep the process from ending, so only the report is waited for
	go func() {
		memory := memlimit.Available(os.DirFS("/"))
		for pause.For(ctx, n.pulse) {
			found := m.outgrown(memory, func(dir string) bool { return disk.Spins(disk.MountOf(dir).Point) })
			if reporting.Lock(); found != nil && ctx.Err() == nil {
				about := wire.ServerDisk{Server: m.server, Role: wire.RoleMaster, Disk: wire.Disk{Dir: m.dir}}
				_, _ = c.ReportDisk(ctx, &wire.DiskReport{ServerDisk: about, Outgrown: found}, time.Second) // the next pulse repeats it
			}
			reporting.Unlock()
		}
	}()
	err = run()
	cancel()
	reporting.Lock()
	defer reporting.Unlock()
	return errors.Join(err, c.Close())
}
