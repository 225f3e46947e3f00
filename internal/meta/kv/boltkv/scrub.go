package boltkv

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"weed/filer/store"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
	"weed/internal/task/pause"
)

const (
	scrubInterval = 24 * time.Hour
	// scrubRest is the pause as a multiple of a step's duration: the scrub takes a twentieth of one processor, or of the disk.
	scrubRest = 19
	// The pause is taken up to busyRests times, while the file is used more often than once in busyGap.
	busyRests = 3
	busyGap   = 20 * time.Millisecond

	// scrubName is the file with the progress. FORMAT.md describes it. Without that file the scrub starts from the first row.
	scrubName      = "filer.scrub"
	scrubHeadBytes = 4 + 3*8 + 2
	// saveInterval is the time between two saves of the progress, and the delay of a scrub that continues after a start.
	saveInterval = time.Minute
)

// scrubber finds damage in rows that nobody reads, while backups still have them.
type scrubber struct {
	cfg      *config
	dir      string
	file     func() *file // the file that is in use
	finished time.Time    // when the last scrub ended
}

// run scrubs the file regularly, until ctx ends.
func (s *scrubber) run(ctx context.Context) {
	// A scrub that is due leaves the disk to the start of the server first. The clock may have been set back.
	wait := min(max(time.Until(s.finished.Add(s.cfg.scrubEvery)), s.cfg.scrubEvery/100), s.cfg.scrubEvery)
	if s.file().isScrubbing() {
		wait = saveInterval
	}
	for ; pause.For(ctx, wait); wait = s.cfg.scrubEvery {
		switch err := s.scrub(ctx); {
		case err == nil, errors.Is(err, errReplaced): // a compact copy has verified all rows, too
			s.finished = time.Now()
			s.save()
		case ctx.Err() == nil && !errors.Is(err, store.ErrDamaged):
			s.cfg.log.Warn("the scrub of the store failed", "error", err)
		}
	}
}

// scrub verifies the rest of the file.
func (s *scrubber) scrub(ctx context.Context) error {
	db, saved := s.file(), time.Now()
	return db.verify(ctx, scrubPass, func(took time.Duration) {
		if time.Since(saved) >= saveInterval {
			s.save()
			saved = time.Now()
		}
		db.yield(ctx, took)
	})
}

// yield pauses after a step of the scrub, and pauses longer while clients keep the store busy.
func (f *file) yield(ctx context.Context, took time.Duration) {
	rest := scrubRest * took
	for range busyRests {
		if before := f.useCount(); !pause.For(ctx, rest) || f.useCount()-before <= uint64(rest/busyGap) {
			return
		}
	}
}

// isScrubbing reports whether a scrub has begun, and has not reached the end.
func (f *file) isScrubbing() bool {
	f.stepping.Lock()
	defer f.stepping.Unlock()
	return f.passes[scrubPass].bookmark != bookmark{}
}

// save stores the progress. The check of a legacy file keeps more in memory than a place, and so can't continue.
func (s *scrubber) save() {
	db := s.file()
	db.stepping.Lock()
	p := db.passes[scrubPass]
	h, err := db.header()
	db.stepping.Unlock()
	if err != nil || db.legacy {
		return
	}
	be := binary.BigEndian
	b := be.AppendUint64(make([]byte, 4, scrubHeadBytes+len(p.from)), uint64(max(s.finished.Unix(), 0)))
	b = append(be.AppendUint64(be.AppendUint64(b, p.sum), h.tables[p.table].sum), byte(p.table), 0)
	if p.lacksSum {
		b[scrubHeadBytes-1] = 1
	}
	b = append(b, p.from...)
	be.PutUint32(b, checksum(h.salt, b[4:]))
	if err := vfs.Replace(s.cfg.disk, filepath.Join(s.dir, scrubName), 0o640, b); err != nil {
		s.cfg.log.Debug("the progress of the scrub was not saved, so a restart repeats some of it", "error", err)
	}
}

// load restores the progress, before anything is written into the file with the header h. It ignores what it can't read or trust.
func (s *scrubber) load(h *header) {
	f, err := s.cfg.disk.OpenFile(filepath.Join(s.dir, scrubName), os.O_RDONLY, 0)
	if err != nil {
		return
	}
	defer f.Close()
	b, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<20))
	be := binary.BigEndian
	if err != nil || s.file().legacy || len(b) < scrubHeadBytes || be.Uint32(b) != checksum(h.salt, b[4:]) || b[28] >= kv.Tables {
		return
	}
	p := pass{bookmark: bookmark{kv.Table(b[28]), string(b[scrubHeadBytes:])}, sum: be.Uint64(b[12:])}
	// After a crash the table may have changed since the save. The sum has then missed corrections, and must not be taken for damage.
	p.lacksSum = p.from != "" && (b[29] != 0 || be.Uint64(b[20:]) != h.tables[p.table].sum)
	s.finished, s.file().passes[scrubPass] = time.Unix(int64(be.Uint64(b[4:])), 0), p
}
