package disks

import (
	"fmt"
	"io"
	"math"
	"os"
	"path"
	"slices"
	"sync"
	"sync/atomic"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage"
)

// sectorsName is the file in which a directory counts the bad sectors of its disk. A new disk begins without it.
const sectorsName = ".weed.sectors"

// sectorCount carries the count of a watch across restarts.
type sectorCount struct {
	recall  sync.Once
	earlier atomic.Uint64 // of earlier processes
	saved   uint64        // of this process; only the bay's goroutine uses it
}

func (s *bay) badSectors() uint64 { return s.sectors.earlier.Load() + s.watch.BadSectors() }

// recallSectors reads the file when the directory is first opened. A damaged file counts from 0 again.
func (s *bay) recallSectors() {
	s.sectors.recall.Do(func() {
		f, err := s.fs.Load().OpenFile(path.Join(s.path, sectorsName), os.O_RDONLY, 0)
		if err != nil {
			return
		}
		defer f.Close()
		var count uint64
		if _, err := fmt.Fscan(io.NewSectionReader(f, 0, 32), &count); err != nil {
			s.sectors.saved = math.MaxUint64 // so that the file is replaced
		}
		s.sectors.earlier.Store(count)
	})
}

// saveSectors writes the file if the count has grown. After an error the next call tries again.
func (s *bay) saveSectors() {
	count := s.watch.BadSectors()
	if count == s.sectors.saved || s.phase.Load() != serving || !s.watch.Status().State.Writable() {
		return
	}
	if s.m.store.KeepFileIn(s.n, sectorsName, fmt.Appendln(nil, s.badSectors())) == nil {
		s.sectors.saved = count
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
