package tree

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"weed/filer/codec"
	"weed/filer/internal/chunks"
	"weed/filer/store"
)

// Each append adds a chunk, and writes the whole list of chunks again. So an append also merges a run of small chunks now and then. It
// does that in its own transaction, because the ETag follows the chunks, and must not change without a write.

const (
	// A run is merged when it has fewestMerged chunks, or when the result is no small chunk any more.
	fewestMerged = 16
	// mergeGain is how many times larger than each of its parts a merged chunk is at least. So a byte is copied only a few times.
	mergeGain = 3
	// mostMerged and mostMergedBytes bound the work of one append.
	mostMerged, mostMergedBytes = 128, (mergeGain + 1) * chunks.MergedBelowBytes
	// An append does not depend on the old chunks. If they can't be read in mergeTimeout, its file is left alone for mergePause.
	mergeTimeout, mergePause = 5 * time.Second, time.Minute
	// mostMerges bounds the files that are being merged or left alone.
	mostMerges = 1024
)

// mergeableRun returns the last run of chunks that is worth a merge, or nil. The run has at most mostBytes.
func mergeableRun(list []codec.Chunk, mostBytes int64) (run []codec.Chunk) {
	small := mostBytes / (mergeGain + 1)
	for end := len(list); end > 0 && run == nil; end-- {
		var total, largest int64
		for i := end - 1; i >= max(end-mostMerged, 0); i-- {
			c := &list[i]
			total, largest = total+c.Size, max(largest, c.Size)
			if !chunks.IsMergeable(c) || c.Size >= small || total > mostBytes {
				break
			}
			if total >= mergeGain*largest && (end-i >= fewestMerged || total >= small) {
				run = list[i:end]
			}
		}
	}
	return run
}

// merges keeps the concurrent appends of this process from copying the same chunks.
type merges struct {
	mu      sync.Mutex
	blocked map[store.Path]time.Time // until when
}

// begin reports whether a file may be merged now. It blocks further merges of the file until end is called, or for mergePause.
func (m *merges) begin(path store.Path, now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.blocked, func(_ store.Path, until time.Time) bool { return !now.Before(until) })
	if _, isBlocked := m.blocked[path]; isBlocked || len(m.blocked) >= mostMerges {
		return false
	}
	m.blocked[store.Path(strings.Clone(string(path)))] = now.Add(mergePause) // the path may be a view of the request
	return true
}

func (m *merges) end(path store.Path) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.blocked, path)
}

// A merge is an uploaded copy of a run of chunks.
type merge struct {
	run     []codec.Chunk
	copied  chunks.Pending
	applied bool // to the entry that was composed last
}

const notMerged = "the small chunks of a file were not merged: a later append tries again"

// prepareMerge copies a run of the file that q appends to. It returns nil if there is nothing to merge now. Otherwise the caller must call endMerge.
func (t *Tree) prepareMerge(ctx context.Context, q *Write, old *Entry, appended *codec.Chunk) *merge {
	run := mergeableRun(old.Chunks, min(q.ChunkBytes, mostMergedBytes))
	if run == nil || old.Expired(t.cutoff()) || !t.merges.begin(q.Path, t.now()) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, mergeTimeout)
	defer cancel()
	// The copy is stored like the append. So it takes only chunks that are stored alike, or a writer could take copies from the bytes of others.
	alike, err := t.chunks.StoredLike(ctx, run, appended.FID.Volume)
	if err != nil {
		t.log.Warn(notMerged, "path", q.Path, "error", err)
		return nil
	}
	if run = mergeableRun(alike, min(q.ChunkBytes, mostMergedBytes)); run == nil {
		t.merges.end(q.Path)
		return nil
	}
	defer t.chunks.Hold(run).Release()
	mime := TypeOf(q.Path, old)
	if strings.HasPrefix(strings.ToLower(mime), "multipart/") { // a volume server would take the chunk for a form
		mime = chunks.DefaultMime
	}
	copied, err := t.chunks.Copy(ctx, run, nil, q.Place, q.ChunkBytes, mime)
	if err == nil && len(copied.Chunks) >= len(run) {
		copied.Abort()
		err = errors.New("there is too little memory for larger chunks")
	}
	if err != nil {
		// old is from before the upload. If another append has merged the run since then, nothing is wrong with the file.
		if now, failed := t.Current(q.Path)(ctx); failed == nil && indexOfRun(now, run) < 0 {
			t.merges.end(q.Path)
		} else {
			t.log.Warn(notMerged, "path", q.Path, "error", err)
		}
		return nil
	}
	// A write at offset 0 keeps the chunks that are newer than its request, and these bytes are not new.
	oldest := slices.MinFunc(run, func(a, b codec.Chunk) int { return cmp.Compare(a.Mtime, b.Mtime) })
	for i := range copied.Chunks {
		copied.Chunks[i].Mtime = oldest.Mtime
	}
	return &merge{run: run, copied: copied}
}

func indexOfRun(list, run []codec.Chunk) int {
	i := slices.Index(list, run[0])
	if i < 0 || !slices.Equal(list[i:min(i+len(run), len(list))], run) {
		return -1
	}
	return i
}

// into returns a Change.Compose that also applies the merge, if the file still has its run. Other writes may have come first.
func (m *merge) into(compose func(*Entry) (*Entry, store.Effects, error)) func(*Entry) (*Entry, store.Effects, error) {
	return func(old *Entry) (*Entry, store.Effects, error) {
		i := -1
		if old != nil {
			i = indexOfRun(old.Chunks, m.run)
		}
		m.applied = false
		if i < 0 {
			return compose(old)
		}
		merged := *old
		merged.Chunks = slices.Concat(old.Chunks[:i], m.copied.Chunks, old.Chunks[i+len(m.run):])
		e, effects, err := compose(&merged)
		if err != nil || indexOfRun(e.Chunks, m.copied.Chunks) < 0 { // the file has expired meanwhile, and begins again
			return compose(old)
		}
		m.applied = true
		effects.Uses, effects.Drops = m.copied.Uses(), append(effects.Drops, without(codec.FIDs(m.run), e.FIDs())...)
		return e, effects, nil
	}
}

// endMerge takes the outcome of the append.
func (t *Tree) endMerge(path store.Path, m *merge, err error) {
	if m.applied {
		m.copied.Settle(err)
	} else {
		m.copied.Abort()
	}
	t.merges.end(path)
}

// Current lets a read of a file find the bytes of chunks that are merged meanwhile.
func (t *Tree) Current(path store.Path) chunks.Current {
	return func(ctx context.Context) ([]codec.Chunk, error) {
		e, _, err := t.Find(ctx, path)
		if err != nil {
			return nil, err
		}
		return e.Chunks, nil
	}
}
