package raftstore

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"sync"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"weed/internal/disk/reserve"
	"weed/internal/disk/vfs"
	"weed/internal/meta/badsector"
)

const (
	stableName   = "state"
	stableFormat = 1 // of the whole directory of a DiskMachine
)

// stableFile is a raft.StableStore in one small file, which each change replaces. The file is a big-endian CRC-32 and the JSON of a stableContent.
type stableFile struct {
	dir     string
	reserve *reserve.File

	mu     sync.Mutex
	values map[string][]byte
}

type stableContent struct {
	Format int               `json:"format"`
	Values map[string][]byte `json:"values"`
}

// openStableFile reads the file, if there is one. Errors: ErrDamaged, ErrFormat, or those of the disk.
func openStableFile(dir string, spare *reserve.File) (*stableFile, error) {
	name, content := filepath.Join(dir, stableName), stableContent{Values: map[string][]byte{}}
	switch b, err := os.ReadFile(name); {
	case errors.Is(err, os.ErrNotExist):
	case badsector.Is(err):
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	case err != nil:
		return nil, err
	case len(b) < 4 || binary.BigEndian.Uint32(b) != crc32.ChecksumIEEE(b[4:]):
		return nil, fmt.Errorf("%w: %s has a wrong checksum", ErrDamaged, name)
	case json.Unmarshal(b[4:], &content) != nil || content.Format != stableFormat:
		return nil, fmt.Errorf("%s: %w", name, ErrFormat)
	}
	return &stableFile{dir: dir, reserve: spare, values: content.Values}, nil
}

// Get implements raft.StableStore.
func (f *stableFile) Get(key []byte) ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	value, found := f.values[string(key)]
	if !found {
		return nil, raftboltdb.ErrKeyNotFound // Raft compares its text
	}
	return value, nil
}

// Set implements raft.StableStore.
func (f *stableFile) Set(key, value []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := maps.Clone(f.values)
	next[string(key)] = value
	text, err := json.Marshal(stableContent{Format: stableFormat, Values: next})
	if err != nil {
		return err
	}
	content := append(binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(text)), text...)
	if err := f.reserve.Spend(func() error { return vfs.Replace(vfs.OS, filepath.Join(f.dir, stableName), 0o660, content) }); err != nil {
		return err
	}
	f.values = next
	return nil
}

// GetUint64 implements raft.StableStore. A missing number is 0.
func (f *stableFile) GetUint64(key []byte) (uint64, error) { return f.number(key), nil }

func (f *stableFile) number(key []byte) uint64 {
	if value, err := f.Get(key); err == nil && len(value) == 8 {
		return binary.BigEndian.Uint64(value)
	}
	return 0
}

// SetUint64 implements raft.StableStore.
func (f *stableFile) SetUint64(key []byte, value uint64) error {
	return f.Set(key, binary.BigEndian.AppendUint64(nil, value))
}
