package view

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/klauspost/reedsolomon"

	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// A log is cut into rows of one block for each data shard: rows of large blocks while more than one such row is left, then rows of
// small ones. The last row is filled with zeros.
const (
	largeBlockBytes = 1 << 30
	smallBlockBytes = 1 << 20
	maxShards       = 32
)

func shardExtension(i int) string { return fmt.Sprintf(".ec%02d", i) }

// Shards returns the files of those that are here, and how many the volume has.
func (f FS) Shards(base string) (here []string, all int) {
	for i := range maxShards {
		if found := f.everywhere(base, shardExtension(i)); len(found) > 0 {
			here = append(here, found[0])
		}
	}
	info, _ := f.Info(base)
	data, parity := info.code()
	return here, data + parity
}

func (i Info) code() (data, parity int) {
	return cmp.Or(i.EcShardConfig.DataShards, 10), cmp.Or(i.EcShardConfig.ParityShards, 4)
}

// shards are those of one volume.
type shards struct {
	files        []vfs.File // nil: missing
	data         int64      // how many of them hold the log
	bytes        int64      // of each
	large, small int64      // bytes of a block
	code         reedsolomon.Encoder
}

func (f FS) openShards(base string, info Info) (s *shards, err error) {
	config := info.EcShardConfig
	data, parity := info.code()
	if min(data, parity) < 1 || max(data, parity, data+parity) > maxShards || config.BlockSize < 0 || config.BlockSize > 1<<50 {
		return nil, fmt.Errorf("%s.vif: there is no code of %d and %d shards with blocks of %d bytes", base, data, parity, config.BlockSize)
	}
	s = &shards{files: make([]vfs.File, data+parity), data: int64(data),
		large: cmp.Or(config.BlockSize, largeBlockBytes), small: cmp.Or(config.BlockSize, smallBlockBytes)}
	if s.code, err = reedsolomon.New(data, parity); err != nil {
		return nil, err
	}
	here := 0
	for i := range s.files {
		for _, name := range f.everywhere(base, shardExtension(i)) {
			if shardExtension(i) == f.Without {
				break
			}
			if file, err := f.FS.OpenFile(name, os.O_RDONLY, 0); err == nil { // else the others may do
				size, _ := file.Size()
				s.files[i], s.bytes, here = file, max(s.bytes, size), here+1
				break
			}
		}
	}
	if here < data || s.bytes == 0 {
		return nil, errors.Join(fmt.Errorf("%d shards of the erasure-coded volume %s are here, and it needs %d: copy its .ec* files from other servers "+
			"into one directory for each, and add those to -dir", here, base, data), s.Close())
	}
	return s, nil
}

// read fills p with bytes of the log.
func (s *shards) read(p []byte, offset int64) error {
	inLarge := (s.bytes - 1) / s.large * s.large // of each shard
	for len(p) > 0 {
		block, before, at := s.large, int64(0), offset
		if at >= inLarge*s.data {
			block, before, at = s.small, inLarge, at-inLarge*s.data
		}
		n := min(int64(len(p)), block-at%block, smallBlockBytes)
		if err := s.readShard(int(at/block%s.data), p[:n], before+at/block/s.data*block+at%block); err != nil {
			return err
		}
		p, offset = p[n:], offset+n
	}
	return nil
}

// readShard computes from the others what can't be read.
func (s *shards) readShard(wanted int, p []byte, offset int64) (err error) {
	if s.files[wanted] != nil {
		if err = record.ReadFull(s.files[wanted], p, offset); err == nil {
			return nil
		}
	}
	parts, needed, found := make([][]byte, len(s.files)), make([]bool, len(s.files)), int64(0)
	for i, file := range s.files {
		if file == nil || i == wanted || found == s.data {
			continue
		}
		if b := make([]byte, len(p)); record.ReadFull(file, b, offset) == nil {
			parts[i], found = b, found+1
		}
	}
	needed[wanted] = true
	if failed := s.code.ReconstructSome(parts, needed); failed != nil {
		return errors.Join(err, failed)
	}
	copy(p, parts[wanted])
	return nil
}

func (s *shards) Close() (err error) {
	for _, file := range s.files {
		if file != nil {
			err = errors.Join(err, file.Close())
		}
	}
	return err
}
