package boltkv

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"weed/internal/meta/kv"
)

const (
	// startCheckTime is how long Open checks the file. The rest of a larger file is checked when it is read or scrubbed.
	startCheckTime = time.Second
	// A step of a check reads at most this much from one snapshot, and for this long. Writes to the file wait meanwhile.
	checkRows, checkBytes, checkStepTime = 2_000, 4 << 20, 50 * time.Millisecond
)

// bookmark is a position in the order of all rows.
type bookmark struct {
	table kv.Table
	from  string // the next key to read
}

func (p bookmark) isAfter(w kv.Write) bool {
	return w.Table < p.table || w.Table == p.table && w.Key < p.from
}

// pass is the progress of a check. The check reads many snapshots, so each flush corrects the sum for the rows that it changes.
type pass struct {
	bookmark
	sum      uint64 // of the checksums of the table's rows below from
	lacksSum bool   // a crash has lost the sum of this table
}

// The passes of a file. The scrub has its own pass, so that it keeps its place while somebody checks the whole file.
const (
	checkPass = iota
	scrubPass
	suspicionPass
	passes
)

// Check reads the whole file while the engine keeps working. Errors: store.ErrDamaged.
func (e *Engine) Check(ctx context.Context) error {
	for {
		db := e.file()
		if err := db.check(ctx); err == nil || db == e.file() && err != errReplaced {
			return closedOr(err)
		}
	}
}

// Damage implements kv.Engine.
func (e *Engine) Damage() error { return e.file().knownDamage() }

// checkFor checks as much as it can in a given time. Any damage is recorded in f. Nothing may write meanwhile.
func (f *file) checkFor(limit time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if limit > 0 {
		_ = f.checkAll(ctx)
	}
}

// checkAll checks pages and rows. Nothing may write meanwhile.
func (f *file) checkAll(ctx context.Context) error {
	if err := f.inspect(func(s *snapshot) error { return s.checkPages(ctx) }); err != nil {
		return err
	}
	return f.check(ctx)
}

// check verifies all rows, without pauses.
func (f *file) check(ctx context.Context) error {
	select {
	case f.checking <- struct{}{}:
		defer func() { <-f.checking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	f.stepping.Lock()
	f.passes[checkPass] = pass{}
	f.stepping.Unlock()
	return f.verify(ctx, checkPass, func(time.Duration) {})
}

// verify takes a pass to the end of the file. It calls rest between two steps.
func (f *file) verify(ctx context.Context, which int, rest func(took time.Duration)) error {
	// Snapshots keep a copy of each table's root page until the next write. A check has to see what the file has now.
	_ = f.write(func() error { f.layout.Store(nil); return nil })
	var dirs directories
	err := f.knownDamage()
	if err == nil && f.legacy {
		err = f.inspect(dirs.begin)
	}
	for more := true; more && err == nil; {
		begun := time.Now()
		if more, err = f.checkStep(&f.passes[which], &dirs); more && err == nil {
			rest(time.Since(begun))
			err = ctx.Err()
		}
	}
	if err == nil && f.legacy {
		err = f.inspect(dirs.findOrphan)
	}
	return err
}

// checkStep moves a pass on. After the last row the pass is at the beginning again, and more is false.
func (f *file) checkStep(progress *pass, dirs *directories) (more bool, _ error) {
	f.stepping.Lock()
	defer f.stepping.Unlock()
	if f.replaced {
		return false, errReplaced
	}
	p, begun := *progress, time.Now()
	err := f.inspect(func(s *snapshot) error {
		c := s.walk(p.table, s.pages.forScrub())
		c.seek(p.from)
		for rows, bytes := 0, 0; c.key != nil; c.next() {
			if rows == checkRows || bytes >= checkBytes || rows > 0 && time.Since(begun) >= checkStepTime {
				p.from = string(c.key)
				return nil
			}
			value := c.value()
			if rows, bytes = rows+1, bytes+len(value); !f.legacy && value != nil {
				p.sum += uint64(rowSumOf(c.treeCursor.value))
			} else if f.legacy && p.table == kv.Tree {
				dirs.note(c.key, value)
			}
		}
		if c.err == nil && !f.legacy && !p.lacksSum && p.sum != s.tables[p.table].sum {
			return f.distrust(fmt.Sprintf("table %s has lost rows, or has outdated ones", p.table))
		}
		p = pass{bookmark: bookmark{table: (p.table + 1) % kv.Tables}}
		return c.err
	})
	if err != nil {
		return false, err
	}
	*progress = p
	return p.bookmark != bookmark{}, nil
}

// checkPages reads all pages until ctx ends, and checks that each is either in use or free. Nothing may write meanwhile.
func (s *snapshot) checkPages(ctx context.Context) error {
	pages := s.pages.forScrub()
	used := make([]bool, pages.count)
	used[0], used[1] = true, true
	note := func(p *treePage) {
		for i := range uint64(len(p.data)) / pages.size {
			used[p.id+i] = true
		}
	}
	tables := pages.walkTables(s.tx)
	if tables.broken != nil {
		return tables.broken
	}
	note(&tables.path[0].treePage)
	tables.visit = note
	for tables.seek(""); tables.key != nil; tables.next() {
		root, err := pages.bucketRoot(tables.key, tables.value)
		if err != nil {
			return err
		}
		note(root)
		c := newTreeCursor(pages, root)
		c.visit = note
		for c.seek(""); c.key != nil && ctx.Err() == nil; {
			c.next()
		}
		if err := cmp.Or(c.err, ctx.Err()); err != nil {
			return err
		}
	}
	if tables.err != nil {
		return tables.err
	}
	for id := uint64(0); id < pages.count; id++ {
		info, err := s.tx.Page(int(id))
		switch {
		case err != nil:
			return err
		case info.Type == "freelist" && !used[id]:
			for range info.OverflowCount {
				if id++; id >= pages.count || used[id] {
					return pages.damaged(uint64(info.ID), "has a wrong header")
				}
			}
		case used[id] == (info.Type == "free"):
			// A reference may lead to an earlier version of the right page.
			return s.db.distrust(fmt.Sprintf("page %d is both in use and free, or neither", id))
		}
	}
	return nil
}
