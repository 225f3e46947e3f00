package fsck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"weed/client"
	"weed/filer/codec"
	"weed/filer/internal/buckets"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	suspectsAtOnce = 1024 // chunks that are checked in one batch
	asksAtOnce     = 16
	storeTries     = 6 // attempts of a read while the store is unavailable
	// clockSkew is how far a volume server's clock may be ahead. Chunks with a time to live may expire that much earlier than their file.
	clockSkew = time.Minute
)

// retry repeats a read while the store is unavailable, for about half a minute.
func retry(ctx context.Context, do func() error) error {
	for try := 1; ; try++ {
		err := do()
		if !errors.Is(err, store.ErrUnavailable) || try == storeTries || !pause.For(ctx, 500*time.Millisecond<<try) {
			return err
		}
	}
}

// readTree calls visit for the entries below a directory, including expired entries. An unreadable entry is reported as a failure, because its chunks
// are unknown.
func (v *Run) readTree(ctx context.Context, dir store.Path, visit func(context.Context, store.Path, *tree.Entry) error) error {
	lists := func(ctx context.Context, dir store.Path, opts store.ListOptions) (list []store.Record, err error) {
		err = retry(ctx, func() error {
			list, err = v.checker.Store.List(ctx, dir, opts)
			return err
		})
		return list, err
	}
	return tree.WalkRecords(ctx, lists, dir, func(path store.Path, rec *store.Record) error { return v.read(ctx, path, rec, visit) })
}

func (v *Run) read(ctx context.Context, path store.Path, rec *store.Record, visit func(context.Context, store.Path, *tree.Entry) error) error {
	v.looked.Add(1)
	e, err := tree.Decode(rec.Value)
	if err != nil {
		v.fail("%s: %v", path, err)
		return nil
	}
	return visit(ctx, path, e)
}

// suspect is a file with chunks that were not listed.
type suspect struct {
	path   store.Path
	row    *buckets.RowRef // the row in a bucket; nil for a file
	chunks int
	fids   []blob.FileID
	doubts []*doubt // its stripes, until judgeStripes has set the fields below

	reason  string        // "" unless fids begins with a fragment
	counted bool          // see danglingFile
	awaits  blob.VolumeID // a column whose return may save a stripe, or 0
}

// visit marks the chunks of an entry, and records the chunks that were not listed.
func (v *Run) visit(ctx context.Context, path store.Path, e *tree.Entry) error {
	if v.first && e.IsDir() {
		v.result.Directories++
	} else if v.first {
		v.result.Files++
	}
	return v.match(ctx, suspect{path: path}, e)
}

// match compares an entry now, or when the indexes were asked for its chunks.
func (v *Run) match(ctx context.Context, s suspect, e *tree.Entry) error {
	if !v.first || !slices.ContainsFunc(e.Chunks, func(c codec.Chunk) bool { return v.indexes.covers(c.FID.Volume) }) {
		return v.compare(ctx, s, e)
	}
	if full := v.indexes.add(s, e); full {
		return v.compareWaiting(ctx)
	}
	return nil
}

// compare compares the chunks of an entry with the listed blobs, and with the responses of the indexes.
func (v *Run) compare(ctx context.Context, s suspect, e *tree.Entry) error {
	s.chunks = len(e.Chunks)
	for i := range e.Chunks {
		fid := e.Chunks[i].FID
		switch {
		case e.Chunks[i].IsGap():
			continue
		case v.isUnreadable(fid):
			if v.set.mark(fid, referred); !v.first {
				continue
			}
		case v.first && v.indexes.covers(fid.Volume):
			if v.indexes.has(fid) {
				continue
			}
		case v.set.holds(fid.Volume, fid.Key):
			if n := v.set.find(fid.Volume, fid.Key); n != nil && n.cookie == uint32(fid.Cookie) && !n.is(lost) {
				n.state |= referred
				continue
			}
		case v.volumes[fid.Volume] != nil && v.volumes[fid.Volume].volume != nil || !v.first:
			continue // another group checks this chunk
		}
		if c := &e.Chunks[i]; c.IsFragment() && !v.isDissolved(ctx, c) {
			s.addFragment(c)
		} else if !c.IsParity() {
			s.fids = append(s.fids, fid)
		}
	}
	if len(s.fids)+len(s.doubts) == 0 || e.Expired(v.checker.Clock.Trusted(v.checker.Now()).Add(clockSkew)) {
		return nil
	}
	v.suspects = append(v.suspects, s)
	if v.pending += len(s.fids) + len(s.doubts); v.pending >= suspectsAtOnce {
		return v.flush(ctx)
	}
	return nil
}

// isUnreadable ignores the cookie, because the damage may be in the cookie.
func (v *Run) isUnreadable(fid blob.FileID) bool {
	return v.unreadable[blob.FileID{Volume: fid.Volume, Key: fid.Key}]
}

// stateOf also knows the volumes that the masters have not listed.
func (v *Run) stateOf(ctx context.Context, id blob.VolumeID) *volumeState {
	if v.volumes[id] == nil {
		// A lookup may be a second old, and may so know a volume that was given up just before this run.
		_, err := v.checker.Client.Columns().Relocate(ctx, id)
		if wait := v.pauseAfter(1, true); err == nil && wait > 0 && pause.For(ctx, wait) {
			_, err = v.checker.Client.Columns().Relocate(ctx, id)
		}
		v.volumes[id] = &volumeState{gone: errors.Is(err, client.ErrNotFound)}
	}
	return v.volumes[id]
}

func (v *Run) noteUnreachable(id blob.VolumeID, err error) {
	if state := v.volumes[id]; !state.unreachable {
		state.unreachable = true
		v.fail("volume %d was not checked: %v", id, err)
	}
}

// isGone reports whether a missing chunk no longer exists. Otherwise it is damaged, or its volume is down.
func (v *Run) isGone(fid blob.FileID) bool {
	return !v.volumes[fid.Volume].noCopy && !v.set.isLost(fid) && !v.isUnreadable(fid)
}

// flush asks the volume servers for the chunks of the suspects, and reports the files with missing chunks.
func (v *Run) flush(ctx context.Context) error {
	var ask []blob.FileID
	for _, s := range v.suspects {
		for _, fid := range s.fids {
			if state := v.stateOf(ctx, fid.Volume); !state.gone && !state.unreachable && !v.set.isLost(fid) && !v.isUnreadable(fid) {
				ask = append(ask, fid)
			}
		}
	}
	missing, unknown := v.ask(ctx, ask)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for fid, err := range unknown {
		v.noteUnreachable(fid.Volume, err)
	}
	if err := v.examineStripes(ctx); err != nil {
		return err
	}
	for _, s := range v.suspects {
		s.fids = slices.DeleteFunc(s.fids, func(fid blob.FileID) bool {
			state := v.volumes[fid.Volume]
			return !missing[fid] && !state.gone && !state.noCopy && !v.set.isLost(fid) && !v.isUnreadable(fid)
		})
		if err := v.judgeStripes(ctx, &s); err != nil {
			return err
		}
		if len(s.fids) == 0 {
			continue
		}
		report := v.reportMissing
		if s.row != nil && s.row.Set == store.Parts {
			report = v.notePart
		}
		if err := report(ctx, s); err != nil {
			return err
		}
	}
	v.suspects, v.pending = nil, 0
	return nil
}

// ask asks the volume servers for blobs. It returns the missing blobs, and the blobs whose check failed.
func (v *Run) ask(ctx context.Context, fids []blob.FileID) (missing map[blob.FileID]bool, unknown map[blob.FileID]error) {
	missing, unknown = make(map[blob.FileID]bool), make(map[blob.FileID]error)
	var mu sync.Mutex // guards both maps
	var group sync.WaitGroup
	slots := make(chan struct{}, asksAtOnce)
	for _, fid := range fids {
		mu.Lock()
		failed := len(unknown) >= asksAtOnce // do not send a thousand requests to a server that is down
		mu.Unlock()
		if failed {
			break
		}
		slots <- struct{}{}
		group.Go(func() {
			defer func() { <-slots }()
			found, err := v.checker.Client.Exists(ctx, fid.String())
			mu.Lock()
			defer mu.Unlock()
			switch {
			case v.volumes[fid.Volume].hasLost(err):
				missing[fid] = true
			case err != nil:
				unknown[fid] = err
			case !found:
				missing[fid] = true
			}
		})
	}
	group.Wait()
	return missing, unknown
}

// danglingFile is a file with missing chunks.
type danglingFile struct {
	reported wire.DanglingFile
	fid      blob.FileID
	aside    bool
	row      bool // a row of a bucket, which is never moved aside
	// counted says that a chunk no longer exists. Damage, and volumes that are down, are reported by their servers while they last.
	counted bool
}

// reportMissing reports a file with missing chunks, if the file still refers to them.
func (v *Run) reportMissing(ctx context.Context, s suspect) error {
	var refers bool
	var err error
	if s.row != nil {
		refers, err = v.rowRefers(ctx, s.row, s.fids[0])
	} else {
		refers, err = v.refers(ctx, s.path, s.fids[0])
	}
	if err != nil || !refers {
		return err
	}
	// The column may come back. As after any failure, nothing is fixed, and the count of lost files is not lowered.
	if state := v.volumes[s.awaits]; state != nil && !state.lacksShards {
		state.lacksShards = true
		v.fail("no working disk has volume %d, and some stripes have too few fragments without it", s.awaits)
	}
	if _, reported := v.dangling[s.path]; reported {
		return nil // already reported for another group
	}
	fid := s.fids[0]
	d := danglingFile{fid: fid, aside: tree.IsAside(s.path), row: s.row != nil}
	d.reported = wire.DanglingFile{Path: string(s.path), Missing: len(s.fids), Chunks: s.chunks, FID: fid.String(), Aside: d.aside,
		Reason: "no server has the chunk"}
	if s.reason != "" {
		d.reported.Reason = s.reason
	} else if v.volumes[fid.Volume].gone {
		d.reported.Reason = fmt.Sprintf("there is no volume %d", fid.Volume)
	} else if v.volumes[fid.Volume].noCopy {
		d.reported.Reason = fmt.Sprintf("no server that is up has volume %d", fid.Volume)
	} else if v.set.isLost(fid) {
		d.reported.Reason = fmt.Sprintf("too few shards of volume %d can be read", fid.Volume)
	} else if v.isUnreadable(fid) {
		d.reported.Reason = "the chunk is damaged on every server that is up"
	}
	if d.counted = !d.aside && s.counted; d.row && s.row.Set == store.Parts {
		v.countOnce(&d, s.row)
	}
	if d.counted {
		v.lostFiles++
	}
	if d.aside {
		v.result.Aside++
	} else if !d.reported.Further {
		v.result.Dangling++
	}
	v.emit(&wire.VerifyEvent{Dangling: &d.reported})
	if len(v.dangling) < maxDangling {
		v.dangling[s.path] = d
	}
	return nil
}

// refers reports whether the entry at a path still refers to a chunk.
func (v *Run) refers(ctx context.Context, path store.Path, fid blob.FileID) (refers bool, err error) {
	var e *tree.Entry
	err = retry(ctx, func() error {
		e, _, err = v.checker.Files.Find(ctx, path)
		return err
	})
	if tree.IsNotFound(err) {
		return false, nil
	}
	return err == nil && slices.ContainsFunc(e.Chunks, func(c codec.Chunk) bool { return c.FID == fid }), err
}

// moveAside moves the files with missing chunks to /lost+found.
func (v *Run) moveAside(ctx context.Context) error {
	for path, d := range v.dangling {
		if d.aside || d.row {
			continue
		}
		to, err := v.moveOne(ctx, path, d.fid)
		if err == nil && d.counted {
			v.lostFiles--
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			v.fail("%s was not moved aside: %v", path, err)
		case to != "":
			d.reported.MovedTo = string(to)
			v.emit(&wire.VerifyEvent{Dangling: &d.reported})
			v.result.Aside++
			v.result.Dangling--
		default: // the file was replaced or removed meanwhile
			v.result.Dangling--
		}
	}
	return nil
}

// moveOne moves a file aside, and returns its new path. It returns "" if the file no longer refers to the missing chunk.
func (v *Run) moveOne(ctx context.Context, path store.Path, fid blob.FileID) (store.Path, error) {
	for n := 0; n < tree.MaxAsideNames; {
		e, version, err := v.checker.Files.Find(ctx, path)
		if tree.IsNotFound(err) {
			return "", nil
		}
		if err != nil {
			return "", err
		}
		if !slices.ContainsFunc(e.Chunks, func(c codec.Chunk) bool { return c.FID == fid }) {
			return "", nil
		}
		to := tree.AsideDir + path
		if n > 0 {
			to += store.Path(fmt.Sprintf("~%d", n))
		}
		if _, _, err := tree.ParsePath(string(to)); err != nil {
			return "", err
		}
		if err = v.checker.Files.RenameTo(ctx, path, version, to, 0, nil, store.Effects{}); !tree.IsConflict(err) {
			return to, err
		}
		n++ // the target name is taken, or the file has changed
	}
	return "", store.ErrConflict
}
