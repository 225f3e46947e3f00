package erasure

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// A shard file is a header, and then blocks. Each block ends with its own checksum, so that one read of the disk yields checked bytes.
const (
	blockBytes   = 4096
	sumBytes     = 4
	contentBytes = blockBytes - sumBytes

	// ChunkBytes bounds one read of a shard.
	ChunkBytes = 128 * contentBytes

	shardExtension = ".shard"
)

// buffer holds the blocks of a chunk, wherever that begins.
type buffer [(ChunkBytes/contentBytes + 1) * blockBytes]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

func takeBuffer() *buffer { return buffers.Get().(*buffer) }

// ShardID names a shard.
type ShardID struct {
	Volume blob.VolumeID
	Code   uint64
	Number int
}

func (id ShardID) String() string { return fmt.Sprintf("shard %d of volume %d", id.Number, id.Volume) }

// fileName returns the name of the shard's file.
func (id ShardID) fileName() string {
	return fmt.Sprintf("%d.%016x.%02d%s", id.Volume, id.Code, id.Number, shardExtension)
}

// parseFileName is the inverse of fileName.
func parseFileName(name string) (id ShardID, ok bool) {
	_, err := fmt.Sscanf(name, "%d.%x.%d", &id.Volume, &id.Code, &id.Number)
	return id, err == nil && id.Number >= 0 && id.Number < MaxShards && id.fileName() == name
}

// blockSum returns the checksum of a block. It depends on the block's place, so a block of another code, shard or offset fails it.
func (id ShardID) blockSum(block int64, content []byte) uint32 {
	return crc32.Update(uint32(id.Code>>32)^uint32(id.Code)^(uint32(block)*MaxShards+uint32(id.Number)), castagnoli, content)
}

// FileBytes returns the length of the file of a shard with so much content.
func FileBytes(content int64) int64 {
	return HeaderBytes + content + (content+contentBytes-1)/contentBytes*sumBytes
}

// errRange is for a read that no intact shard could serve. It says nothing about the file.
var errRange = errors.New("the range is beyond the shard's end, or too long")

// sectorError says which page of a shard's file can't be read.
type sectorError struct {
	error
	page int64
}

func (e *sectorError) Unwrap() error { return e.error }

// readShard fills p from a shard's file, with one read. The error is ErrDamaged, errRange or the disk's.
func readShard(f vfs.File, id ShardID, p []byte, offset int64) error {
	if offset < 0 || offset > maxLogBytes || len(p) > ChunkBytes {
		return errRange
	}
	if len(p) == 0 {
		return nil
	}
	buf := takeBuffer()
	defer buffers.Put(buf)
	block, skip := offset/contentBytes, int(offset%contentBytes)
	b, at := buf[:(skip+len(p)+contentBytes-1)/contentBytes*blockBytes], HeaderBytes+block*blockBytes
	n, err := f.ReadAt(b, at)
	if vfs.IsUnreadable(err) {
		return &sectorError{err, vfs.PageOf(at + int64(n))}
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	for b = b[:n]; len(p) > 0; block, skip = block+1, 0 {
		content := b[:max(min(len(b), blockBytes)-sumBytes, 0)]
		if len(content) <= skip || binary.BigEndian.Uint32(b[len(content):]) != id.blockSum(block, content) {
			return fmt.Errorf("%s is %w at byte %d", f.Name(), ErrDamaged, HeaderBytes+block*blockBytes)
		}
		p, b = p[copy(p, content[skip:]):], b[len(content)+sumBytes:]
	}
	return nil
}

// A Source fills p with a shard's content from an offset on. p has at most ChunkBytes.
type Source func(p []byte, offset int64) error

// maxLostBlocks tells bad sectors from a holder that is down.
const maxLostBlocks = 256

// blocks reads a Source of which some ranges fail.
type blocks struct {
	from    Source
	mayLose int
	lost    []int64
}

// read halves a range that fails. Several shards may each be damaged in another block of it, and then only shorter ranges can be computed.
func (b *blocks) read(p []byte, offset int64) error {
	switch err := b.from(p, offset); {
	case !errors.Is(err, ErrLost):
		return err
	case len(p) > contentBytes:
		half := max(len(p)/contentBytes/2, 1) * contentBytes
		if err := b.read(p[:half], offset); err != nil {
			return err
		}
		return b.read(p[half:], offset+int64(half))
	case len(b.lost) >= b.mayLose:
		return err
	}
	clear(p)
	b.lost = append(b.lost, offset/contentBytes)
	return nil
}

// writeShard writes a shard's file, durably. A data shard must have the checksum of its piece: the error is ErrDamaged otherwise.
func writeShard(f vfs.File, h *Header, from *blocks, runs vfs.Runs) error {
	if _, err := f.WriteAt(h.Bytes(), 0); err != nil {
		return err
	}
	behind := vfs.WriteBehind{File: f, Runs: runs, Cold: true}
	defer func() { _ = behind.Wait() }() // after an error
	in, out := takeBuffer(), takeBuffer()
	defer buffers.Put(in)
	defer buffers.Put(out)
	id, length, sum := h.Shard(h.Number), h.ShardBytes(h.Number), uint32(0)
	for offset := int64(0); offset < length; offset += ChunkBytes {
		chunk := in[:min(ChunkBytes, length-offset)]
		if err := from.read(chunk, offset); err != nil {
			return err
		}
		sum = crc32.Update(sum, castagnoli, chunk)
		b := out[:0]
		for block := offset / contentBytes; len(chunk) > 0; block++ {
			content := chunk[:min(len(chunk), contentBytes)]
			blockSum := id.blockSum(block, content)
			if slices.Contains(from.lost, block) {
				blockSum = ^blockSum
			}
			b, chunk = binary.BigEndian.AppendUint32(append(b, content...), blockSum), chunk[len(content):]
		}
		_, err := f.WriteAt(b, FileBytes(offset))
		if err == nil {
			err = behind.Wrote(FileBytes(offset) + int64(len(b)))
		}
		if err != nil {
			return err
		}
	}
	if len(from.lost) > 0 { // every release takes a shard without a header for damaged, and serves its intact blocks
		if _, err := f.WriteAt(make([]byte, HeaderBytes), 0); err != nil {
			return err
		}
	} else if h.Number < h.Data && sum != h.Pieces[h.Number].Sum {
		return fmt.Errorf("the source of %s is %w: it does not have the checksum of the log", id, ErrDamaged)
	}
	if err := behind.Finish(FileBytes(length)); err != nil {
		return err
	}
	return f.Sync()
}
