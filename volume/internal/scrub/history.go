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
)

// The history says when each volume was last read to its end. Without it, a server that restarts every week would never reach its later volumes.
// See storage/FORMAT.md for the file.
const (
	historyName    = ".weed.scrub"
	historyVersion = 2
	entryBytes     = 9
	// maxEntries keeps the file within the size that a store reads. The volumes that are left out are scrubbed first.
	maxEntries = 116_000
	// saveEvery bounds the work that a restart loses, beside the pass under way. The first saves come sooner, for a server that keeps restarting.
	firstSave, saveEvery = 10 * time.Second, time.Minute
	// awaitDisks is how long the entries of absent volumes are kept after a start. Their disk may be slow to open.
	awaitDisks = time.Hour
)

type history map[blob.VolumeID]entry

// entry has the fields of a scrubState that outlast a restart.
type entry struct {
	second  uint32
	intact  bool
	damaged bool // both are false for a volume that has not been read yet
}

// The last byte of an entry. Release 0.5.0 knows only markIntact, and rightly takes any other mark for a volume that should be read soon.
const markIntact, markDamaged = 1, 2

func (h history) encode() []byte {
	ids := slices.SortedFunc(maps.Keys(h), func(a, b blob.VolumeID) int { return cmp.Or(cmp.Compare(h[b].second, h[a].second), cmp.Compare(a, b)) })
	out := []byte{historyVersion}
	for _, id := range ids[:min(len(ids), maxEntries)] {
		out = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(out, uint32(id)), h[id].second)
		if out = append(out, 0); h[id].intact {
			out[len(out)-1] = markIntact
		} else if h[id].damaged {
			out[len(out)-1] = markDamaged
		}
	}
	return binary.BigEndian.AppendUint32(out, crc32.ChecksumIEEE(out))
}

// merge adds the entries of a file. It ignores a file that is damaged or of another version: its volumes are then scrubbed sooner.
func (h history) merge(file []byte) {
	end := len(file) - crc32.Size
	if end%entryBytes != 1 || file[0] != historyVersion || binary.BigEndian.Uint32(file[end:]) != crc32.ChecksumIEEE(file[:end]) {
		return
	}
	for b := range slices.Chunk(file[1:end], entryBytes) {
		id, e := blob.VolumeID(binary.BigEndian.Uint32(b)), entry{binary.BigEndian.Uint32(b[4:]), b[8] == markIntact, b[8] == markDamaged}
		// Damage that a read has met clears intact, and leaves the time.
		if known := h[id]; e.second > known.second || e.second == known.second && !e.intact && !known.damaged {
			h[id] = e
		}
	}
}

// recall lets the volumes take their turns in the order of the last process. All of them are due at a start, because their files may have
// changed meanwhile.
func (s *Scrubber) recall() history {
	files, err := s.target.KeptFiles(historyName)
	if err != nil {
		s.logger.Warn("the times of earlier scrubs can't be read, so some volumes are scrubbed out of turn", "error", err)
	}
	known, now := history{}, time.Now()
	for _, file := range files {
		known.merge(file)
	}
	// A time in the future comes from a wrong clock.
	maps.DeleteFunc(known, func(_ blob.VolumeID, e entry) bool { return int64(e.second) > now.Unix() })
	volumes := s.target.Volumes()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recalled = maps.Clone(known)
	for i := range volumes {
		state := s.state(volumes[i].ID)
		if v, ok := s.target.Volume(volumes[i].ID); ok && v.HasMarks() {
			state.unlisted = true
		}
		// A damaged copy comes first, because it waits for its repair.
		if isDamaged(&volumes[i]) || state.unlisted {
			state.intact, state.place = false, time.Time{}
		}
	}
	return known
}

// newState returns the state of a volume that this process sees for the first time. s.mu is held.
func (s *Scrubber) newState(id blob.VolumeID) *scrubState {
	e, known := s.recalled[id]
	if !known {
		return &scrubState{since: time.Now()}
	}
	delete(s.recalled, id)
	state := &scrubState{since: time.Unix(int64(e.second), 0), intact: e.intact, flaws: flaws{unlisted: e.damaged}}
	if e.intact {
		state.place = state.since
	}
	return state
}

// awaitSave returns false if ctx ends before the next save is due.
func (s *Scrubber) awaitSave(ctx context.Context, wait time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-s.save:
	case <-time.After(wait):
	}
	return true
}

// keepHistory saves the history until ctx ends. It runs beside the passes, because a write may get stuck in a disk.
func (s *Scrubber) keepHistory(ctx context.Context, saved history) {
	began := time.Now()
	for wait := firstSave; s.awaitSave(ctx, wait); wait = min(2*wait, saveEvery) {
		now := history{}
		s.mu.Lock()
		if time.Since(began) > awaitDisks {
			s.recalled = nil
		}
		maps.Copy(now, s.recalled)
		for id, state := range s.volumes {
			now[id] = entry{uint32(state.since.Unix()), state.intact, state.hasDamage()}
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
