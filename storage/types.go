package storage

import "weed/storage/record"

// What is in a log has its types and limits from package record.
type (
	// Needle is a blob with what is known of it.
	Needle = record.Needle
	// Size is a needle's size field: the length in bytes of its body.
	Size = record.Size
	// Version is the needle layout of a volume.
	Version = record.Version
	// Superblock is the head of a log's file.
	Superblock = record.Superblock
	// CorruptError says where bytes are not what they should be.
	CorruptError = record.CorruptError
	// Pace holds a reader of a log back.
	Pace = record.Pace
	// Damage is a part of a log in which bytes are not what was written.
	Damage = record.Damage
)

// The versions and limits of a log.
const (
	Version1       = record.Version1
	Version2       = record.Version2
	Version3       = record.Version3
	CurrentVersion = record.CurrentVersion

	SuperblockSize     = record.SuperblockSize
	MaxVolumeSizeBytes = record.MaxVolumeSizeBytes
	MaxDataSizeBytes   = record.MaxDataSizeBytes
)

var (
	// ErrTooLarge: a part of the needle does not fit its length field.
	ErrTooLarge = record.ErrTooLarge
	// ErrCorrupt: bytes on disk are not what was written. Errors of this kind are *CorruptError.
	ErrCorrupt = record.ErrCorrupt
)

// Checksum returns the CRC32-C of data, which is also a blob's ETag.
func Checksum(data []byte) uint32 { return record.Checksum(data) }

// ContentSize returns the length in bytes of a blob's content as its owner knows it, uncompressed.
func ContentSize(data []byte, gzipped bool) int64 { return record.ContentSize(data, gzipped) }
