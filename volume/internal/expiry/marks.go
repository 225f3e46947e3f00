package expiry

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weed/internal/blob"
	"weed/internal/task/pause"
	"weed/replica"
	"weed/storage"
)

// marksName is the file that lists the volumes with expiring blobs. Without it, a server would have to read all its volumes after a start to
// find them. It is only a hint: the scrub finds the volumes that it lacks. See storage/FORMAT.md.
const marksName = ".weed.expiring"

// marks has the volumes with expiring blobs. The value is the open volume that knows this, or nil. A volume forgets it when it is opened again.
type marks map[blob.VolumeID]*storage.Volume

// recall tells a volume what was known before it was opened.
func (m marks) recall(v *replica.Volume) {
	if known, marked := m[v.ID()]; marked && known != v.Volume {
		v.SuspectExpired()
		m[v.ID()] = v.Volume
	}
}

func (m marks) encode() string {
	var text []byte
	for _, id := range slices.Sorted(maps.Keys(m)) {
		text = append(strconv.AppendUint(text, uint64(id), 10), '\n')
	}
	return string(text)
}

// loadMarks reads the files of all disks, and returns what they say together.
func (c *Counter) loadMarks() string {
	files, err := c.node.Store.KeptFiles(marksName)
	if err != nil {
		c.node.Log.Warn("the list of volumes with expiring blobs can't be read, so only the scrub finds some of them", "error", err)
	}
	loaded := marks{}
	for _, file := range files {
		for word := range strings.FieldsSeq(string(file)) {
			if id, err := strconv.ParseUint(word, 10, 32); err == nil {
				loaded[blob.VolumeID(id)] = nil
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.marks = loaded
	return loaded.encode()
}

// keepMarks saves the marks until ctx ends. It runs beside the counts, because a write may get stuck in a disk.
func (c *Counter) keepMarks(ctx context.Context, saved string) {
	for running := true; running; {
		running = pause.For(ctx, c.cfg.Pulse)
		now := c.updateMarks()
		if now == saved {
			continue
		}
		// A disk that fails now gets the file with the next change. The file of any disk is enough.
		if err := c.node.Store.KeepFile(marksName, []byte(now)); err != nil {
			c.node.Log.Warn("the list of volumes with expiring blobs was not saved on all disks", "error", err)
		}
		saved = now
	}
}

func (c *Counter) updateMarks() string {
	volumes, anyOut := c.node.Store.Volumes(), c.node.AnyDiskOut()
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range volumes {
		id := volumes[i].ID
		v, here := c.node.Store.Volume(id)
		if !here || c.counting[volumes[i].Directory] == id { // during a count, the volume may not know of any expiry
			continue
		}
		if c.marks.recall(v); v.HasExpiring() {
			c.marks[id] = v.Volume
		} else {
			delete(c.marks, id)
		}
	}
	maps.DeleteFunc(c.marks, func(id blob.VolumeID, _ *storage.Volume) bool {
		_, here := c.node.Store.Volume(id)
		return !here && !anyOut
	})
	return c.marks.encode()
}
