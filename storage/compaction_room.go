package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"weed/internal/vfs"
)

// NoRoomError says that a disk has no room for a copy of a volume.
type NoRoomError struct {
	Dir                  string
	NeedBytes, RoomBytes int64 // RoomBytes is what the copy may take, not all that is free
}

func (e *NoRoomError) Error() string {
	return fmt.Sprintf("%s: %s has room for %d MB, and %d MB are needed: free some room there", ErrNoSpace, e.Dir,
		e.RoomBytes>>20, (e.NeedBytes+1<<20-1)>>20)
}

// Is makes errors.Is(err, ErrNoSpace) hold.
func (e *NoRoomError) Is(target error) bool { return target == ErrNoSpace }

// CopyBytes returns how much room the copy that a compaction makes takes about.
func (s VolumeStatus) CopyBytes() int64 {
	return max(s.SizeBytes-int64(s.DeletedBytes), 0) + int64(s.Live)*idxEntrySize
}

// roomToCompact returns an error if the disk can't take what is live.
func (v *Volume) roomToCompact() error { return v.roomToCopy(v.Status().CopyBytes()) }

// roomToCopy returns an error if a compaction can't take so much of the disk and leave the last bytes. It is asked before
// each write, since others write to the disk too: the copy is given up then, and its room comes back.
func (v *Volume) roomToCopy(needBytes int64) error { return roomIn(v.fs, path.Dir(v.base), needBytes) }

// roomIn returns a *NoRoomError if a disk can't take so many bytes and keep the last ones.
func roomIn(fsys vfs.FS, dir string, needBytes int64) error {
	usage, err := fsys.Usage(dir)
	if err != nil {
		return fmt.Errorf("free room can't be told: %w", err)
	}
	room := int64(lessOr0(usage.FreeBytes, lastBytes(usage)))
	if usage.TotalBytes > 0 && room < needBytes {
		return &NoRoomError{Dir: dir, NeedBytes: needBytes, RoomBytes: room}
	}
	return nil
}

// copiedBytes returns how much of the disk the unfinished copy of a compaction takes.
func (v *Volume) copiedBytes() (bytes uint64) {
	for _, ext := range []string{".cpd", ".cpx"} {
		info, err := v.fs.Stat(v.base + ext)
		if err == nil {
			bytes += uint64(info.Size())
		} else if !errors.Is(err, fs.ErrNotExist) {
			v.cfg.Logger.Warn("the size of a file can't be told", "file", v.base+ext, "error", err)
		}
	}
	return bytes
}
