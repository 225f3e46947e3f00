package disks

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path"
	"slices"
	"sync/atomic"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage"
)

// sectorsName is the file in which a directory counts the bad sectors of its disk. A new disk begins without it.
const sectorsName = ".weed.sectors"

// sectorCount carries the count of a watch across restarts.
type sectorCount struct {
	recalled atomic.Bool   // the file was read or written, or does not exist
	earlier  atomic.Uint64 // of earlier processes
	saved    uint64        // of this process; only the bay's goroutine uses it
}

func (s *bay) badSectors() uint64 { return s.sectors.earlier.Load() + s.watch.BadSectors() }

// recallSectors reads the file, unless an earlier call has done so. A damaged file counts from 0 again.
func (s *bay) recallSectors() {
	if s.sectors.recalled.Load() {
		return
	}
	f, err := s.fs.Load().OpenFile(path.Join(s.path, sectorsName), os.O_RDONLY, 0)
	if s.sectors.recalled.Store(err == nil || errors.Is(err, os.ErrNotExist)); err != nil {
		return
	}
	defer f.Close()
	var count uint64
	if _, err := fmt.Fscan(io.NewSectionReader(f, 0, 32), &count); err != nil {
		s.sectors.saved = math.MaxUint64 // so that the file is replaced
	}
	s.sectors.earlier.Store(count)
}

// saveSectors writes the file if the count has grown. After an error the next call tries again.
func (s *bay) saveSectors() {
	if s.phase.Load() != serving || !s.watch.Status().State.Writable() {
		return
	}
	s.recallSectors() // if that has failed when the directory was opened
	count := s.watch.BadSectors()
	if count == s.sectors.saved {
		return
	}
	if s.m.store.KeepFileIn(s.n, sectorsName, fmt.Appendln(nil, s.badSectors())) == nil {
		s.sectors.saved = count
		s.sectors.recalled.Store(true)
		s.m.node.Changed()
	}
}

// OldLogs implements core.Node.OldLogs.
func (m *Manager) OldLogs(id blob.VolumeID) (logs []vfs.File) {
	for i := range m.bays {
		s := m.bays[i].Load()
		var passed []*storage.Volume
		m.change(func() { passed = slices.Clone(s.passed) })
		for _, old := range slices.DeleteFunc(passed, func(v *storage.Volume) bool { return v.ID() != id }) {
			name := storage.Files{Dir: s.path, Collection: old.Collection(), ID: id}.Base() + ".dat"
			if f, err := s.files().OpenFile(name, os.O_RDONLY, 0); err == nil {
				logs = append(logs, f)
			}
		}
	}
	return logs
}
