package storage

import (
	"path"
	"slices"
	"strings"

	"weed/internal/blob"
)

// Unserved returns the ids of volumes that had files here at the start, and were not opened, in order. Masters must not give them to new
// volumes: clients still hold fids with them.
func (s *Store) Unserved() []blob.VolumeID { return s.unserved }

// findUnserved looks for them among the files of all directories, after the others have been opened.
func (s *Store) findUnserved(files []string) {
	seen := map[blob.VolumeID]bool{}
	for _, file := range files {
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
