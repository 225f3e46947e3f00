package storage

import (
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// Tests here fail the disk below compactions, scrubs and tools, and then look into the volume. Packages upkeep and offline can't be
// imported for that, so serve_test.go hands them in, under these names.

type (
	CompactOptions struct {
		Pace    Pace
		Turn    Pace
		AsOf    time.Time
		Follow  *Origin
		InPlace bool
	}
	Compacted struct {
		Before, After int64
		Live          int
		Revision      uint16
		Origin        Origin
	}
	Mended struct{ Offset, Length, Changed int64 }
	Source = func(p []byte, offset int64) error
	Fixed  struct {
		LogBytes, Puts, Deletes int64
		Live                    int
		Lost                    []Damage
		LostBytes               int64
		LostCount               int
	}
	Record struct {
		Needle
		Offset, Length, DataSize int64
		Deleted, Tombstone       bool
	}
	RemoteLog struct {
		Length int64
		Read   func(p []byte, offset int64) error
	}
	Mirrored struct {
		Full          bool
		Reason        string
		Length, Bytes int64
	}
)

type Keeper interface {
	Exclusive(func(*Log) error) error
	Compact(CompactOptions) (Compacted, error)
	Survey(CompactOptions) (Origin, error)
	Scrub(end int64, pace Pace, found func(Damage) bool, reached func(int64)) error
	Mend(offset, end int64, from Source) (Mended, error)
}

type Offline interface {
	Open() (*Volume, error)
	Fix(reached func(int64, int64) error) (Fixed, error)
	Compact(reached func(int64, int64) error) (Compacted, error)
	Close() error
}

var (
	LockOffline  func(fsys vfs.FS, dir, collection string, id blob.VolumeID, cfg Config) (Offline, error)
	ListRecords  func(*Volume, func(Record) error, func(Damage) error, func(int64) error) error
	UpdateMirror func(Files, *RemoteLog) (Mirrored, error)

	ErrUnfit, ErrNoBackup error
)

// The sizes in which these packages work.
const (
	patchBlock    = 4096
	pieceSize     = 1 << 20
	MaxRemoteRead = 1 << 20
	prefixSamples = 16
)

func (v *Volume) Compact(o CompactOptions) (Compacted, error) { return v.writer().Compact(o) }
func (v *Volume) Survey(o CompactOptions) (Origin, error)     { return v.writer().Survey(o) }

func (v *Volume) Scrub(end int64, pace Pace, found func(Damage) bool, reached func(int64)) error {
	return v.writer().Scrub(end, pace, found, reached)
}

func (v *Volume) Mend(offset, end int64, from Source) (Mended, error) {
	return v.writer().Mend(offset, end, from)
}

func (v *Volume) Expire(last time.Time) error {
	return v.writer().Exclusive(func(l *Log) error { return l.Expire(last) })
}

func (v *Volume) List(each func(Record) error, lost func(Damage) error, reached func(int64) error) error {
	return ListRecords(v, each, lost, reached)
}

func (s *Store) Compact(id blob.VolumeID, o CompactOptions) (Compacted, error) {
	v, _ := s.Volume(id)
	return v.Compact(o)
}
