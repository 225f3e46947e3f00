package node

import (
	"os"
	"path/filepath"

	"weed/internal/meta/kv/boltkv"
	"weed/internal/wire"
)

// outgrown returns nil unless the metadata is on a spinning disk, and larger than the memory. Each lookup then waits for a seek.
func (m *ownMetadata) outgrown(memoryBytes int64, spins func(dir string) bool) *wire.Outgrown {
	info, err := os.Stat(filepath.Join(m.dir, boltkv.FileName))
	if err != nil || memoryBytes == 0 || info.Size()*int64(m.copies) <= memoryBytes || !spins(m.dir) {
		return nil
	}
	return &wire.Outgrown{Bytes: uint64(info.Size()), Copies: m.copies, MemoryBytes: uint64(memoryBytes), Flag: m.flag}
}
