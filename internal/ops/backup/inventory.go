package backup

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/internal/ops/backup/repo"
	"weed/storage/record"
)

// An inventory lists the records of saved volumes. Points share segments, so it reads each segment at most once.
type inventory struct {
	read repo.SegmentReader

	mu      sync.Mutex
	pages   map[repo.Ref]*[pageFiles]extent // by run, and by the number of a file divided by pageFiles
	scratch scratch
}

const pageFiles = 32

func (x *inventory) slot(r repo.Ref) *extent {
	page := repo.Ref{Run: r.Run, Number: r.Number / pageFiles}
	if x.pages == nil {
		x.pages = map[repo.Ref]*[pageFiles]extent{}
	}
	if x.pages[page] == nil {
		x.pages[page] = new([pageFiles]extent)
	}
	return &x.pages[page][r.Number%pageFiles]
}

// note takes a segment that a restore has read anyway. It may be called concurrently.
func (x *inventory) note(v *repo.Volume, s repo.Segment, content []byte) {
	super, err := record.ParseSuperblock(v.Head)
	if err != nil || s.Continues || v.Damage != 0 || v.IsColumn() && s.HasCookies() {
		return
	}
	list := appendRecords(nil, super.Version, content)
	x.mu.Lock()
	defer x.mu.Unlock()
	*x.slot(s.Ref), _ = x.scratch.put(list) // after a failure the segment is read again
}

// knows reports whether each would read none of the segments of a log.
func (x *inventory) knows(segments []repo.Segment) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return !slices.ContainsFunc(segments, func(s repo.Segment) bool { return !s.Continues && !x.slot(s.Ref).stored })
}

// each visits the sound records that a restored volume would have, in the order of its log.
func (x *inventory) each(v *repo.Volume, segments []repo.Segment, visit func(item)) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	for len(segments) > 0 {
		s, n := &segments[0], 1
		for n < len(segments) && segments[n].Continues {
			n++
		}
		run := segments[:n]
		if segments = segments[n:]; v.IsColumn() && s.HasCookies() {
			for _, f := range s.Fragments {
				visit(item{key: blob.Key(f.Key), cookie: blob.Cookie(*f.Cookie)})
			}
			continue
		}
		err := x.eachIn(v, run, func(it item) error {
			if !v.IsColumn() || s.MayHave(uint64(it.key)) {
				visit(it)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// eachIn visits the records of a run: a segment, and the segments that continue it.
func (x *inventory) eachIn(v *repo.Volume, run []repo.Segment, visit func(item) error) error {
	slot := x.slot(run[0].Ref)
	if slot.stored {
		return x.scratch.each(*slot, visit)
	}
	super, err := record.ParseSuperblock(v.Head)
	if err != nil {
		return fmt.Errorf("%w: volume %d: %w", repo.ErrDamaged, v.ID, err)
	}
	var list []byte
	content, err := x.read(run[0])
	if err == nil && v.Damage == 0 { // the backup has verified each record
		list = appendRecords(nil, super.Version, content)
	} else if err == nil {
		list, err = x.salvage(super.Version, content, run)
	}
	if err != nil {
		return err
	}
	*slot, err = x.scratch.put(list)
	return cmp.Or(err, eachItem(list, visit))
}

// appendRecords lists the records that begin in b. It checks none.
func appendRecords(list []byte, version record.Version, b []byte) []byte {
	for len(b) >= record.HeaderSize {
		h := record.ParseHeader(b)
		it := item{key: h.Key, cookie: h.Cookie}
		if h.Size == 0 {
			it.kind = deletionItem
		}
		list, b = it.appendTo(list), b[min(max(record.LengthOf(version, h.Size), record.HeaderSize), int64(len(b))):]
	}
	return list
}

// recordAlignment divides the length of every record.
const recordAlignment = 8

// salvage lists the sound records of a run that may have damage. window is the content of its first segment. After a record of unknown
// length, the run is the whole rest of the log.
func (x *inventory) salvage(version record.Version, window []byte, run []repo.Segment) (list []byte, err error) {
	var left int64
	for i := range run {
		left += run[i].Bytes
	}
	if long := newLongRecord(version, window, left); len(run) > 1 && !long.unknown {
		list = appendRecords(nil, version, window[:record.HeaderSize])
		for offset := int64(0); err == nil; window, err = x.read(run[0]) {
			long.add(window, offset)
			if offset, run = offset+int64(len(window)), run[1:]; len(run) == 0 {
				break
			}
		}
		if !long.isSound() {
			list = nil
		}
		return list, err
	}
	sound := 1 // bytes of the last step; 0 within damage
	for run = run[1:]; len(window) > 0 || len(run) > 0; {
		if len(window) < segmentBytes && len(run) > 0 { // the next record may end in the next segment
			next, err := x.read(run[0])
			if err != nil {
				return nil, err
			}
			window, run = slices.Concat(window, next), run[1:]
		}
		// Any zeros pass for a tombstone, so only a record with a checksum ends the damage.
		if sound > 0 || len(window) >= record.HeaderSize && record.ParseHeader(window).Size > 0 {
			sound = eachRecord(version, window, func(*record.Needle) {})
		}
		list, window = appendRecords(list, version, window[:sound]), window[min(max(sound, recordAlignment), len(window)):]
	}
	return list, nil
}

// close may run beside note, because a restore that fails does not wait for the segments that it has read ahead.
func (x *inventory) close() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.scratch.close()
}
