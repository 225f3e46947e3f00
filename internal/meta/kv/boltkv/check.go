package boltkv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"weed/filer/store"
	"weed/internal/meta/kv"
	"weed/internal/task/pause"
)

const (
	// startCheckTime is how long Open checks the file. The rest of a larger file is checked when it is read or scrubbed.
	startCheckTime = time.Second
	// A step of a check reads this much from one snapshot. Writes to the file wait meanwhile.
	checkRows, checkBytes = 2_000, 4 << 20

	scrubInterval = 24 * time.Hour
	scrubRest     = 19 // pause as a multiple of a step's duration: the scrub takes a twentieth of one processor, or of the disk
)

// scrub is the progress of a check. The check reads many snapshots, so each flush corrects the sum for the rows that it changes.
type scrub struct {
	mu    sync.Mutex // held by a step and by a flush
	table kv.Table
	from  string // the next key to read
	sum   uint64 // sum of the checksums of the table's rows below from
}

// Check reads the whole file while the engine keeps working. Errors: store.ErrDamaged.
func (e *Engine) Check(ctx context.Context) error { return closedOr(e.db.check(ctx, 0)) }

// Damage implements kv.Engine.
func (e *Engine) Damage() error { return e.db.knownDamage() }

// scrubRegularly finds damage in rows that nobody reads, while backups still have them.
func (e *Engine) scrubRegularly() {
	// The first scrub comes early, so that a server which restarts every day is scrubbed, too.
	for wait := e.cfg.scrubEvery / 100; pause.For(e.life, wait); wait = e.cfg.scrubEvery {
		if err := e.db.check(e.life, scrubRest); err != nil && e.life.Err() == nil && !errors.Is(err, store.ErrDamaged) {
			e.cfg.log.Warn("the scrub of the store failed", "error", err)
		}
	}
}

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
	return f.check(ctx, 0)
}

// check verifies all rows. After each step it pauses for rest times the step's duration, unless another check is waiting.
func (f *file) check(ctx context.Context, rest int) error {
	if rest == 0 {
		f.urgent.Add(1)
		defer f.urgent.Add(-1)
	}
	select {
	case f.checking <- struct{}{}:
		defer func() { <-f.checking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	// Snapshots keep a copy of each table's root page until the next write. A check has to see what the file has now.
	_ = f.write(func() error { f.layout.Store(nil); return nil })
	var dirs directories
	err := cmp.Or(f.knownDamage(), f.inspect(dirs.begin))
	for t := kv.Table(0); t < kv.Tables && err == nil; t++ {
		for first, more := true, true; more && err == nil; first = false {
			begun := time.Now()
			if more, err = f.checkStep(t, first, &dirs); f.urgent.Load() == 0 {
				pause.For(ctx, time.Duration(rest)*time.Since(begun))
			}
			err = cmp.Or(err, ctx.Err())
		}
	}
	if err == nil && f.legacy {
		err = f.inspect(dirs.findOrphan)
	}
	return err
}

func (f *file) checkStep(t kv.Table, first bool, dirs *directories) (more bool, err error) {
	p := &f.scrub
	p.mu.Lock()
	defer p.mu.Unlock()
	if first {
		p.table, p.from, p.sum = t, "", 0
	}
	err = f.inspect(func(s *snapshot) error {
		c := s.walk(t, s.pages.forScrub())
		c.seek(p.from)
		for rows, bytes := 0, 0; c.key != nil && rows < checkRows && bytes < checkBytes; c.next() {
			value := c.value()
			if rows, bytes = rows+1, bytes+len(value); !f.legacy && value != nil {
				p.sum += uint64(rowSumOf(c.treeCursor.value))
			} else if f.legacy && t == kv.Tree {
				dirs.note(c.key, value)
			}
		}
		if p.from, more = string(c.key), c.key != nil; c.err == nil && !more && !f.legacy && p.sum != s.tables[t].sum {
			return f.distrust(fmt.Sprintf("table %s has lost rows, or has outdated ones", t))
		}
		return c.err
	})
	return more, err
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
