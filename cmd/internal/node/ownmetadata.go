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
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// ownMetadata is the copy of the metadata that a process keeps.
type ownMetadata struct {
	dir, server string
	masters     []string // that get the reports; none if server is a master
	// copies is how many copies share the machine's memory. It is 0 if no SSD is to be advised. flag puts the metadata on an SSD.
	copies int
	flag   string

	fileSystem string // of dir, once that was measured
}

// own returns nil if this process keeps no metadata.
func (f *storeFlags) own(server string, masters []string) *ownMetadata {
	if !f.keepsMetadata() {
		return nil
	}
	return &ownMetadata{dir: f.dir, server: server, masters: masters}
}

// measure returns nil unless the files and their disk can be measured.
func (m *ownMetadata) measure() *wire.MetadataCopy {
	dir, pathErr := filepath.Abs(m.dir)
	bytes, sizeErr := boltkv.DiskBytes(dir)
	usage, err := vfs.OS.Usage(dir)
	if errors.Join(pathErr, sizeErr, err) != nil || usage.TotalBytes == 0 {
		return nil
	}
	if m.fileSystem == "" {
		m.fileSystem = disk.MountOf(dir).Device
	}
	return &wire.MetadataCopy{Server: m.server, Dir: dir, Bytes: bytes, FreeBytes: usage.FreeBytes, FileSystem: m.fileSystem}
}

// report tells one of the masters. The next heartbeat interval repeats a report that fails.
func (m *ownMetadata) report(ctx context.Context, c *client.Client, masters []string, size *wire.MetadataCopy, outgrown *wire.Outgrown) {
	if outgrown != nil {
		about := wire.ServerDisk{Server: m.server, Role: wire.RoleMaster, Disk: wire.Disk{Dir: m.dir}}
		_, _ = c.ReportDisk(ctx, &wire.DiskReport{ServerDisk: about, Outgrown: outgrown}, time.Second)
	}
	for _, master := range masters {
		within, cancel := context.WithTimeout(ctx, time.Second)
		err := c.PostJSON(within, master, wire.PathMetadataCopy, size, &struct{}{})
		if cancel(); err == nil {
			return
		}
	}
}

// withMetadataReports tells the masters while run runs how large the metadata is, and whether it has outgrown the memory. m may be nil.
func (n node) withMetadataReports(ctx context.Context, m *ownMetadata, run func() error) error {
	if m == nil {
		return run()
	}
	masters := m.masters
	if len(masters) == 0 {
		masters = []string{m.server}
	}
	c, err := client.New(client.Config{Masters: masters, Trust: n.guard.Peers(), Store: n.pins.send})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var reporting sync.Mutex // the look at a disk that hangs must not keep the process from ending, so only the report is waited for
	go func() {
		memory := memlimit.Available(os.DirFS("/"))
		for pause.For(ctx, n.pulse) {
			size, outgrown := m.measure(), m.outgrown(memory, func(dir string) bool { return disk.Spins(disk.MountOf(dir).Point) })
			if reporting.Lock(); size != nil && ctx.Err() == nil {
				m.report(ctx, c, masters, size, outgrown)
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
