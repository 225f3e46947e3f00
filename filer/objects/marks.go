package objects

import (
	"context"
	"encoding/binary"
	"slices"
	"time"

	"weed/filer/store"
)

// Cause says why a key is marked.
type Cause byte

// The causes.
const (
	Changed Cause = iota // a client has changed it
	Differs              // a comparison has found that the mirror differs
	Damaged              // the same, by reading the contents
)

// Mark says that the mirror may lack the state of a key.
type Mark struct {
	Key   string
	Since time.Time // of the oldest change that the mirror may lack
	Bytes int64     // about what has to be sent
	Cause Cause

	version store.Version
}

const markBytes = store.MarkBytes + 1 + 8

func (m Mark) edit(do store.Action) store.Edit {
	head := binary.BigEndian.AppendUint64(append(make([]byte, 0, markBytes), markLayout), uint64(m.Since.UnixNano()))
	head = binary.BigEndian.AppendUint64(append(head, byte(m.Cause)), uint64(m.Bytes))
	return store.Edit{Set: store.Marks, Name: store.Name{Key: m.Key}, Was: m.version, Do: do, Head: head}
}

// mark adds a mark for each key whose versions the change writes or removes.
func (m *mutation) mark() {
	var one [1]Mark
	marks := one[:0]
	for i := range m.change.Edits {
		e := &m.change.Edits[i]
		if e.Set > store.History || e.Do != store.Write && e.Do != store.Remove {
			continue
		}
		at := slices.IndexFunc(marks, func(other Mark) bool { return other.Key == e.Name.Key })
		if at < 0 {
			at, marks = len(marks), append(marks, Mark{Key: e.Name.Key, Since: m.now})
		}
		if e.Set == store.Objects && e.Do == store.Write {
			marks[at].Bytes = SizeOf(e.Head)
		}
	}
	for _, mark := range marks {
		m.change.Edits = append(m.change.Edits, mark.edit(store.Mark))
	}
}

// Marks returns up to limit marks from a key on. next is the first key of the next page, or "" after the last page.
func (l Link) Marks(ctx context.Context, from string, limit int) (marks []Mark, next string, err error) {
	page, err := l.b.rows.Rows(ctx, l.bucket, store.Marks, store.PageOptions{From: store.Name{Key: from}, Limit: limit})
	for i := range page.Rows {
		marks = append(marks, markOf(&page.Rows[i]))
	}
	if page.More {
		next = marks[len(marks)-1].Key + "\x00"
	}
	return marks, next, err
}

// MarkOf returns the mark of a key, or nil.
func (l Link) MarkOf(ctx context.Context, key string) (*Mark, error) {
	row, err := l.b.rows.Row(ctx, l.bucket, store.Marks, store.Name{Key: key})
	if isMissing(err) {
		return nil, nil
	}
	m := markOf(&row)
	return &m, err
}

// markOf takes a damaged row for a very old mark, because its key still has to be sent.
func markOf(row *store.Row) Mark {
	m := Mark{Key: row.Key, Since: time.Unix(0, 0), version: row.Version}
	if h := row.Head; len(h) == markBytes {
		m.Since, m.Cause = time.Unix(0, int64(binary.BigEndian.Uint64(h[1:]))), Cause(h[store.MarkBytes])
		m.Bytes = int64(binary.BigEndian.Uint64(h[store.MarkBytes+1:]))
	}
	return m
}

// ClearMarks removes all marks of a bucket that is no home. Errors: ErrStale.
func (l Link) ClearMarks(ctx context.Context, term string) error {
	for {
		marks, _, err := l.Marks(ctx, "", scannedAtOnce)
		if err != nil || len(marks) == 0 {
			return err
		}
		if _, err := l.Commit(ctx, Record{Term: term, Sent: marks, ReadAt: l.b.now()}); err != nil {
			return err
		}
	}
}
