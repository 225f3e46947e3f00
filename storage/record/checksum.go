package record

import (
	"hash/crc32"
	"sync"

	"weed/internal/disk/vfs"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the CRC32-C of data, which is also a blob's ETag.
func Checksum(data []byte) uint32 { return UpdateChecksum(0, data) }

// uncachedBytes are more than a core's cache holds. Their checksum waits for memory, not for the processor.
const uncachedBytes = 512 << 10

// UpdateChecksum goes on with a checksum over more data.
func UpdateChecksum(crc uint32, data []byte) uint32 {
	if len(data) >= uncachedBytes {
		crc, data = updateWide(crc, data)
	}
	return crc32.Update(crc, castagnoli, data)
}

// ChecksumMatches accepts both stored forms of a checksum: the CRC itself, and the masked form that older
// writers of this format used.
func ChecksumMatches(stored, crc uint32) bool {
	return stored == crc || stored == (crc>>15|crc<<17)+0xa282ead8
}

// Scratch holds the buffers of ChecksumRange for large blobs: big enough to keep system calls few,
// small enough to stay in a core's cache.
var Scratch = sync.Pool{New: func() any { b := make([]byte, 128<<10); return &b }}

// mappedBytes are looked at in the page cache at a time.
const mappedBytes = 4 << 20

// ChecksumRange returns the CRC32-C of length bytes at offset at. A long range that is in the page cache is read there, which
// takes half the time. All else is read through scratch.
func ChecksumRange(f vfs.File, at, length int64, scratch []byte) (uint32, error) {
	crc := uint32(0)
	for mapper, ok := f.(vfs.Mapper); ok && hasWide && length >= uncachedBytes; {
		n, next := min(length, mappedBytes), uint32(0)
		if !mapper.MapCached(at, int(n), func(b []byte) { next = UpdateChecksum(crc, b) }) {
			break
		}
		crc, at, length = next, at+n, length-n
	}
	for length > 0 {
		b := scratch[:min(int64(len(scratch)), length)]
		if err := ReadFull(f, b, at); err != nil {
			return 0, err
		}
		crc = UpdateChecksum(crc, b)
		at += int64(len(b))
		length -= int64(len(b))
	}
	return crc, nil
}
