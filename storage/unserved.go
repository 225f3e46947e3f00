package storage

import (
	"path"
	"slices"
	"strings"

	"weed/internal/blob"
)

// Unserved returns the ids of volumes that had files here at the start, and were not opened, in order. Masters must not give them to new
// volumes: clients still hold fids with them.
func (s *Store) Unserved() []blob.VolumeID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.unserved)
}

// NoteUnserved looks for such volumes among the files of the directory, after the others have been admitted.
func (l *Listing) NoteUnserved() {
	s := l.s
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unserved = slices.DeleteFunc(s.unserved, func(id blob.VolumeID) bool { _, served := s.Volume(id); return served })
	seen := map[blob.VolumeID]bool{}
	for _, id := range s.unserved {
		seen[id] = true
	}
	for _, file := range l.files {
		ext := path.Ext(file)
		_, id, err := blob.ParseVolumeFileName(strings.TrimSuffix(path.Base(file), ext))
		if _, served := s.Volume(id); err != nil || served || seen[id] {
			continue
		}
		switch {
		case ext == ".dat": // Load has said why
		case strings.HasPrefix(ext, ".ec"):
			s.cfg.Logger.Warn("shards of an erasure-coded volume are not served: \"weed takeover\" says what they lack", "volume", id, "file", file)
		case ext == ".vif":
			s.cfg.Logger.Warn("a volume without a .dat file is not served: if it is in S3, \"weed takeover\" fetches it",
				"volume", id, "file", file)
		default:
			continue
		}
		seen[id] = true
		s.unserved = append(s.unserved, id)
	}
	slices.Sort(s.unserved)
}
