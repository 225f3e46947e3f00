package storage

import (
	"errors"
	"fmt"
	"os"
	"path"

	"weed/internal/disk/vfs"
	"weed/storage/idxfile"
	"weed/storage/index"
	"weed/storage/record"
)

// Successor is a log with its index that is to take the place of a volume's. One goroutine fills it beside the writer:
//
//	Write, Add    what lies below the Floor
//	Floor
//	Write, Add    what was published after it
//	Sync
//	Log.Swap
//	Close         in any case
type Successor struct {
	v       *Volume
	from    *content        // that it replaces
	idx     *idxfile.Writer // its Dat is the new log
	loader  *index.Loader   // until Floor
	content *content        // after it
	buf     []byte          // not written yet
	end     int64           // of the file, with buf
	extents extents
	phase   successorPhase
	marked  int64            // see meta.Marked
	behind  *vfs.WriteBehind // from WriteBehind to the first Sync
}

type successorPhase int

const (
	created   successorPhase = iota
	named                    // the names of its files are durable
	decided                  // `.meta` says, or may say, that it is the log
	installed                // the volume uses it
)

// successorExtensions are those of its log, its index file and its checksums.
var successorExtensions = []string{".cpd", ".cpx", ".cpc"}

// successorBuffer is how many bytes are written at once.
const successorBuffer = 1 << 20

// NewSuccessor begins a log of another revision. An earlier Successor loses the names of its files, and is not usable any more.
func (l *Log) NewSuccessor(revision uint16) (*Successor, error) {
	v := l.v
	if err := v.Unwritable(); err != nil {
		return nil, err
	}
	// The mark of the last one may be there still, because the disk was full. It would be taken for one of this.
	if err := v.dropDecision(v.currentMeta().Compacted); err != nil {
		return nil, err
	}
	s := &Successor{v: v, from: v.content.Load(), loader: index.NewLoader(), end: v.superblock.Length(),
		idx: &idxfile.Writer{File: idxfile.File{Super: v.superblock, FS: v.fs, CRCName: v.base + ".cpc"}, Dirty: true}}
	s.idx.Super.Revision = revision
	if err := s.create(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Successor) create() (err error) {
	v := s.v
	v.successorMu.Lock()
	defer v.successorMu.Unlock()
	v.successor.Store(s)
	head := make([]byte, s.end)
	known := copy(head, headOf(s.idx.Super, v.ColumnState())) // the extra part of another program is read from the log
	if err := errors.Join(v.files().remove(successorExtensions...), record.ReadFull(v.dat(), head[known:], int64(known))); err != nil {
		return err
	}
	if s.idx.Dat, err = v.fs.OpenFile(v.base+".cpd", os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o640); err != nil {
		return err
	}
	if s.idx.Idx, err = v.fs.OpenFile(v.base+".cpx", os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o640); err != nil {
		return err
	}
	_, err = s.idx.Dat.WriteAt(head, 0)
	return err
}

// WriteBehind has the new log written to the disk while it grows, up to the first Sync. turn is called before each piece, and may be nil.
func (s *Successor) WriteBehind(turn Pace) { s.WriteInRuns(vfs.InTurns(turn)) }

// WriteInRuns is WriteBehind with a scheduler that chooses the pieces.
func (s *Successor) WriteInRuns(runs vfs.Runs) {
	s.behind = &vfs.WriteBehind{File: s.idx.Dat, Runs: runs}
}

// End returns the length of the new log.
func (s *Successor) End() int64 { return s.end }

// Write appends bytes to the new log.
func (s *Successor) Write(b []byte) (int, error) {
	s.buf, s.end = append(s.buf, b...), s.end+int64(len(b))
	if len(s.buf) < successorBuffer {
		return len(b), nil
	}
	return len(b), s.flush()
}

func (s *Successor) flush() error {
	if len(s.buf) == 0 {
		return nil
	}
	// Others write to the disk, too. When it fills up the copy is given up, and its room comes back.
	if err := s.v.files().Room(int64(len(s.buf))); err != nil {
		return err
	}
	if s.phase == created {
		s.extents.grow(s.v, s.idx.Dat, s.end)
	}
	_, err := s.idx.Dat.WriteAt(s.buf, s.end-int64(len(s.buf)))
	if s.buf = s.buf[:0]; err == nil && s.behind != nil {
		err = s.behind.Wrote(s.end)
	}
	return err
}

// Add takes in the entry of a record of the new log.
func (s *Successor) Add(e idxfile.Entry) {
	if s.idx.Add(e); s.content == nil {
		s.loader.Put(e.Key, e.Location())
	} else {
		s.content.apply(e)
	}
}

// NoteMark says that the next record, of so many bytes, is marked as lost.
func (s *Successor) NoteMark(length int64) { s.marked = s.end + length }

// Floor ends the part that is compacted.
func (s *Successor) Floor(o Origin) { s.content = newContent(s.idx.Dat, s.loader, o) }

// Sync makes the files durable as far as they are.
func (s *Successor) Sync() error {
	err := s.flush()
	if s.behind != nil {
		err, s.behind = errors.Join(err, s.behind.Finish(s.end)), nil
	}
	s.extents.trim(s.idx.Dat, s.end)
	err = errors.Join(err, s.idx.Dat.Sync(), s.idx.Sync())
	if err == nil && s.phase == created { // the names come before the decision that counts on them
		s.phase, err = named, s.v.fs.SyncDir(path.Dir(s.v.base))
	}
	return err
}

// usable returns why it can't take the log's place any more.
func (s *Successor) usable() error {
	if s.v.content.Load() != s.from || s.v.successor.Load() != s {
		return fmt.Errorf("%w: the log was truncated meanwhile", ErrCompacting)
	}
	return s.v.Unwritable()
}

// Close removes the files if nothing came of them. Else it takes the mark of the decision out of `.meta`, for which no write
// has to wait.
func (s *Successor) Close() (err error) {
	if s.behind != nil {
		_ = s.behind.Wait() // the file is given up
	}
	v := s.v
	v.successorMu.Lock()
	defer v.successorMu.Unlock()
	if hasNames := v.successor.CompareAndSwap(s, nil); hasNames && s.phase < decided {
		err = v.files().remove(successorExtensions...)
	}
	for _, f := range []vfs.File{s.idx.Dat, s.idx.Idx} {
		if f != nil && s.phase < installed {
			err = errors.Join(err, f.Close())
		}
	}
	if s.phase == installed && v.Unwritable() == nil {
		if err := v.dropDecision(&s.idx.Super.Revision); err != nil {
			v.cfg.Logger.Warn("the mark of a compaction stays until the next start", "volume", v.id, "error", err)
		}
	}
	return err
}
