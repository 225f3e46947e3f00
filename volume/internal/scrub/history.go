package scrub

import (
	"cmp"
	"context"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/task/pause"
)

// The history says when each volume was last found intact. Without it, a server that restarts every week would never reach its later volumes.
// See storage/FORMAT.md for the file.
const (
	historyName    = ".weed.scrub"
	historyVersion = 1
	entryBytes     = 8
	// maxEntries keeps the file within the size that a store reads. The volumes that are left out are scrubbed first.
	maxEntries = 130_000
	// saveEvery bounds the work that a restart loses, beside the pass under way.
	saveEvery = time.Minute
)

// A history has the Unix minute for each volume.
type history map[blob.VolumeID]uint32

func minuteOf(t time.Time) uint32 { return uint32(t.Unix() / 60) }

func (h history) encode() []byte {
	ids := slices.SortedFunc(maps.Keys(h), func(a, b blob.VolumeID) int { return cmp.Or(cmp.Compare(h[b], h[a]), cmp.Compare(a, b)) })
	out := []byte{historyVersion}
	for _, id := range ids[:min(len(ids), maxEntries)] {
		out = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(out, uint32(id)), h[id])
	}
	return binary.BigEndian.AppendUint32(out, crc32.ChecksumIEEE(out))
}

// merge adds the entries of a file. It ignores a file that is damaged or of another version: its volumes are then scrubbed sooner.
func (h history) merge(file []byte) {
	end := len(file) - crc32.Size
	if end%entryBytes != 1 || file[0] != historyVersion || binary.BigEndian.Uint32(file[end:]) != crc32.ChecksumIEEE(file[:end]) {
		return
	}
	for entry := range slices.Chunk(file[1:end], entryBytes) {
		id := blob.VolumeID(binary.BigEndian.Uint32(entry))
		h[id] = max(h[id], binary.BigEndian.Uint32(entry[4:]))
	}
}

// recall lets the volumes take their turns in the order of the last process. All of them are due at a start, because their files may have
// changed meanwhile.
func (s *Scrubber) recall() history {
	files, err := s.target.KeptFiles(historyName)
	if err != nil {
		s.logger.Warn("the times of earlier scrubs can't be read, so some volumes are scrubbed out of turn", "error", err)
	}
	known, now := history{}, minuteOf(time.Now())
	for _, file := range files {
		known.merge(file)
	}
	volumes := s.target.Volumes()
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range volumes {
		// A damaged copy waits for its repair, and a time in the future comes from a wrong clock.
		if v := &volumes[i]; known[v.ID] > 0 && known[v.ID] <= now && !isDamaged(v) {
			state := s.state(v.ID)
			state.intactAt, state.due = known[v.ID], time.Unix(int64(known[v.ID])*60, 0)
		}
	}
	return known
}

// keepHistory saves the history until ctx ends. It runs beside the passes, because a write may get stuck in a disk.
func (s *Scrubber) keepHistory(ctx context.Context, saved history) {
	for pause.For(ctx, saveEvery) {
		now := history{}
		s.mu.Lock()
		for id, state := range s.volumes {
			if state.intactAt > 0 {
				now[id] = state.intactAt
			}
		}
		s.mu.Unlock()
		if maps.Equal(now, saved) {
			continue
		}
		// A disk that fails now gets the file with the next change. The file of any disk is enough.
		if err := s.target.KeepFile(historyName, now.encode()); err != nil {
			s.logger.Warn("the times of the scrubs were not saved on all disks", "error", err)
		}
		saved = now
	}
}
