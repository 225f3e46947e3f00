package erasure

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// ErrNoShard says that a shard is not where it was looked for.
var ErrNoShard = errors.New("no such shard here")

// unfinished ends the name of a shard that is being written.
const unfinished = ".part"

// Shelf is the shard files in the directories of one server. Its methods may be called concurrently.
type Shelf struct {
	fs      vfs.FS
	log     *slog.Logger
	changed func()

	changing sync.Mutex // held while a file gets or loses its name

	mu       sync.RWMutex // guards what follows
	shards   map[ShardID]*shard
	building map[ShardID]bool
	revision uint64
}

// shard is an open shard file.
type shard struct {
	file    vfs.File
	code    *Code // nil if the header is damaged
	bytes   int64
	damaged atomic.Bool
	sector  atomic.Pointer[sectorError] // the last that a read has met
}

// Status describes a shard file.
type Status struct {
	ShardID
	Scheme  // zero if the header is damaged
	Bytes   int64
	Damaged bool
}

// OpenShelf opens the shards in directories that the caller has locked. It removes unfinished ones. changed is called after each
// change of what List returns.
func OpenShelf(fsys vfs.FS, dirs []string, log *slog.Logger, changed func()) (*Shelf, error) {
	// The revision begins at random, so that a restart never repeats the revision of another list.
	s := &Shelf{fs: fsys, log: log, changed: changed, shards: map[ShardID]*shard{}, building: map[ShardID]bool{}, revision: rand.Uint64N(1<<52) + 1}
	for _, dir := range dirs {
		if err := s.Add(dir); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	return s, nil
}

// Add opens the shards of one more directory. The caller reports the change.
func (s *Shelf) Add(dir string) error {
	entries, err := s.fs.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("directory %s can't be listed: %w", dir, err)
	}
	for _, e := range entries {
		name, partial := strings.CutSuffix(e.Name(), unfinished)
		id, ok := parseFileName(name)
		var err error
		switch name = path.Join(dir, e.Name()); {
		case !ok:
		case partial:
			err = s.fs.Remove(name)
		case s.find(id) != nil:
			err = fmt.Errorf("the same shard is served from %s", s.find(id).file.Name())
		default:
			err = s.open(id, name)
		}
		if err != nil {
			s.log.Error("a shard file is left alone", "file", name, "error", err)
		}
	}
	return nil
}

// In returns the shards in a directory.
func (s *Shelf) In(dir string) (in []Status) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for id, sh := range s.shards {
		if path.Dir(sh.file.Name()) == path.Clean(dir) {
			in = append(in, Status{ShardID: id, Bytes: sh.bytes, Damaged: sh.damaged.Load()})
		}
	}
	return in
}

// IsBuilding reports whether any shard is being written.
func (s *Shelf) IsBuilding() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.building) > 0
}

// Distrust marks the shards of a directory as damaged, so that they are rebuilt elsewhere. Until then they serve what can be read.
func (s *Shelf) Distrust(dir string) {
	for _, status := range s.In(dir) {
		if sh := s.find(status.ShardID); sh != nil && path.Dir(sh.file.Name()) == path.Clean(dir) {
			s.mark(sh, errors.New("its disk can't be written"))
		}
	}
}

// Drop forgets the shards of a directory, and leaves their files. The caller reports the change.
func (s *Shelf) Drop(dir string) {
	var files []vfs.File
	s.mu.Lock()
	for id, sh := range s.shards {
		if path.Dir(sh.file.Name()) == path.Clean(dir) {
			files = append(files, sh.file)
			delete(s.shards, id)
			s.revision++
		}
	}
	s.mu.Unlock()
	for _, f := range files {
		_ = f.Close() // it was only read
	}
}

// Move copies a shard into another directory, with all checks of a read, and then removes the old file.
func (s *Shelf) Move(id ShardID, dir string, reads, writes vfs.Runs) error {
	sh := s.find(id)
	if sh == nil || sh.code == nil {
		return fmt.Errorf("%s: %w", id, ErrNoShard)
	}
	return s.Build(dir, sh.code, id.Number, func(p []byte, offset int64) error {
		return s.ReadInPass(id, p, offset, reads, false)
	}, writes)
}

// DirOf returns the directory of a shard, "" if the shard is not here.
func (s *Shelf) DirOf(id ShardID) string {
	if sh := s.find(id); sh != nil {
		return path.Dir(sh.file.Name())
	}
	return ""
}

// Load brings a range of a shard into the page cache, with one seek.
func (s *Shelf) Load(id ShardID, offset, length int64) {
	if sh := s.find(id); sh != nil && offset < sh.bytes {
		at := FileBytes(offset - offset%contentBytes)
		vfs.Load(sh.file, at, min(FileBytes(offset+length), sh.bytes)-at)
	}
}

// open serves a file, in the place of any other file of that shard.
func (s *Shelf) open(id ShardID, name string) error {
	file, err := s.fs.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	sh := &shard{file: file}
	h, err := ReadHeader(file)
	if err == nil && h.Shard(h.Number) == id {
		sh.code = &h.Code
	}
	sh.bytes, _ = file.Size() // 0 after an error, which counts as damage
	if sh.code == nil || sh.bytes != FileBytes(sh.code.ShardBytes(id.Number)) {
		sh.damaged.Store(true)
		s.log.Error("a shard has a wrong header or length, and is rebuilt from the others", "file", name, "error", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shards[id] = sh
	s.revision++
	return nil
}

func (s *Shelf) find(id ShardID) *shard {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.shards[id]
}

// Revision returns a number that changes with the List. It is never 0.
func (s *Shelf) Revision() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.revision
}

// List returns all shards in order, and the Revision.
func (s *Shelf) List() (all []Status, revision uint64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for id, sh := range s.shards {
		status := Status{ShardID: id, Bytes: sh.bytes, Damaged: sh.damaged.Load()}
		if sh.code != nil {
			status.Scheme = sh.code.Scheme
		}
		all = append(all, status)
	}
	slices.SortFunc(all, func(a, b Status) int {
		return cmp.Or(cmp.Compare(a.Volume, b.Volume), cmp.Compare(a.Code, b.Code), cmp.Compare(a.Number, b.Number))
	})
	return all, s.revision
}

// Has reports whether a shard is here, and whether it has no known damage.
func (s *Shelf) Has(id ShardID) (here, intact bool) {
	sh := s.find(id)
	return sh != nil, sh != nil && !sh.damaged.Load()
}

// Code returns a code of which a shard is here, nil for any other.
func (s *Shelf) Code(volume blob.VolumeID, id uint64) *Code {
	for number := range MaxShards {
		if sh := s.find(ShardID{volume, id, number}); sh != nil && sh.code != nil {
			return sh.code
		}
	}
	return nil
}

// ReadInPass is Read for a job that goes through a whole shard. cold is for a proof: its bytes come from the disk, and do not stay in the
// page cache. It fails at the start of a shard with any known damage.
func (s *Shelf) ReadInPass(id ShardID, p []byte, offset int64, runs vfs.Runs, cold bool) error {
	sh := s.find(id)
	if sh == nil || offset > maxLogBytes {
		return fmt.Errorf("%s: %w", id, ErrNoShard)
	}
	at := FileBytes(offset)
	length := FileBytes(offset+int64(len(p))) - at
	if cold && offset == 0 {
		vfs.Uncache(sh.file, 0, 0) // whatever the cache gets from now on has come from the disk
	}
	if err := (vfs.Pass{Begin: HeaderBytes, End: sh.bytes, Runs: runs}).Preload(sh.file, at, length); err != nil {
		return err
	}
	if cold && offset == 0 {
		if _, err := ReadHeader(sh.file); errors.Is(err, ErrDamaged) {
			s.mark(sh, err)
		} else if vfs.IsUnreadable(err) {
			s.mark(sh, &sectorError{err, 0})
		}
		if s.checkName(id); sh.damaged.Load() && s.find(id) == sh {
			return fmt.Errorf("%s is %w", id, ErrDamaged)
		}
	}
	if cold {
		defer vfs.Uncache(sh.file, at, length)
	}
	return s.Read(id, p, offset)
}

// Read fills p, of at most ChunkBytes, with checked bytes of a shard. A shard that fails is marked as damaged.
// Errors: ErrNoShard, ErrDamaged, or the disk's.
func (s *Shelf) Read(id ShardID, p []byte, offset int64) error {
	sh := s.find(id)
	if sh == nil {
		return fmt.Errorf("%s: %w", id, ErrNoShard)
	}
	err := errRange
	if sh.code == nil || offset <= sh.code.ShardBytes(id.Number)-int64(len(p)) {
		err = readShard(sh.file, id, p, offset)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errRange), errors.Is(err, fs.ErrClosed):
		return fmt.Errorf("%s: %w: %w", id, ErrNoShard, err)
	}
	s.mark(sh, err)
	return err
}

// CheckNames marks the shards whose files were removed or cut from outside. Reads do not notice a removal, because the file is open.
// It returns the number of shards.
func (s *Shelf) CheckNames() int {
	all, _ := s.List()
	for _, status := range all {
		s.checkName(status.ShardID)
	}
	return len(all)
}

func (s *Shelf) checkName(id ShardID) {
	s.changing.Lock()
	defer s.changing.Unlock()
	sh := s.find(id)
	if sh == nil {
		return
	}
	info, err := s.fs.Stat(sh.file.Name())
	if err == nil && info.Size() != sh.bytes {
		err = fmt.Errorf("the file has %d bytes, not %d", info.Size(), sh.bytes)
	}
	if err == nil && len(vfs.BadPagesOf(sh.file)) > 0 { // the disk may have hung for that read, and was opened again
		err = errors.New("it has a bad sector")
	}
	if err != nil {
		s.mark(sh, err)
	}
}

// Suspect marks a shard as damaged although its blocks may match their checksums.
func (s *Shelf) Suspect(id ShardID) {
	if sh := s.find(id); sh != nil {
		s.mark(sh, errors.New("it does not fit the other shards"))
	}
}

func (s *Shelf) mark(sh *shard, why error) {
	if sector, ok := errors.AsType[*sectorError](why); ok {
		sh.sector.Store(sector)
	}
	if sh.damaged.Swap(true) {
		return
	}
	s.log.Error("a shard is damaged, and is rebuilt from the others", "file", sh.file.Name(), "error", why)
	s.mu.Lock()
	s.revision++
	s.mu.Unlock()
	s.changed()
}

// Build writes a shard into a directory. The file gets its name when it is whole and durable, and then replaces an older one.
// runs is vfs.WriteBehind.Runs.
func (s *Shelf) Build(dir string, code *Code, number int, from Source, runs vfs.Runs) error {
	return s.build(dir, code, number, &blocks{from: from}, runs)
}

// BuildPartial is Build that goes on without a few blocks for which the source has ErrLost. Such a shard counts as damaged, also after
// a restart. Its other blocks protect their blobs.
func (s *Shelf) BuildPartial(dir string, code *Code, number int, from Source, runs vfs.Runs) error {
	most := min(maxLostBlocks, int(code.ShardBytes(number)/contentBytes/2))
	return s.build(dir, code, number, &blocks{from: from, mayLose: most}, runs)
}

func (s *Shelf) build(dir string, code *Code, number int, from *blocks, runs vfs.Runs) error {
	id := code.Shard(number)
	if !s.setBuilding(id, true) {
		return fmt.Errorf("%s is being built already", id)
	}
	defer s.setBuilding(id, false)
	name := path.Join(dir, id.fileName())
	file, err := s.fs.OpenFile(name+unfinished, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o640)
	if err != nil {
		return err
	}
	if err = errors.Join(writeShard(file, &Header{*code, number}, from, runs), file.Close()); err == nil {
		err = s.publish(id, name)
	}
	if err != nil {
		_ = s.fs.Remove(name + unfinished) // else the next start removes it
		return fmt.Errorf("build %s: %w", id, err)
	}
	return nil
}

// setBuilding reports whether it has changed the mark.
func (s *Shelf) setBuilding(id ShardID, on bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.building[id]
	if s.building[id] = true; !on {
		delete(s.building, id)
	}
	return before != on
}

// publish gives a finished file its name.
func (s *Shelf) publish(id ShardID, name string) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	old := s.find(id)
	err := s.fs.Rename(name+unfinished, name)
	if err == nil {
		err = s.fs.SyncDir(path.Dir(name))
	}
	if err == nil {
		err = s.open(id, name)
	}
	if err != nil {
		return err
	}
	defer s.changed()
	if old == nil {
		return nil
	}
	if old.file.Name() != name {
		if err := s.remove(old); err != nil { // its disk may be the reason for the new file
			s.log.Warn("the old file of a shard is left", "file", old.file.Name(), "error", err)
		}
	}
	return old.file.Close()
}

// remove deletes a shard's file, durably.
func (s *Shelf) remove(sh *shard) error {
	if sector := sh.sector.Load(); sector != nil {
		s.keepPage(sh.file.Name(), sector.page)
	}
	if err := s.fs.Remove(sh.file.Name()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return s.fs.SyncDir(path.Dir(sh.file.Name()))
}

// keepPage turns a file into a hidden file that occupies only one page. A file system tends to give freed space to the next file, so each
// new attempt at an encoding would fail at the same bad sector. After an error the file keeps its name.
func (s *Shelf) keepPage(name string, page int64) {
	f, err := s.fs.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return
	}
	defer f.Close()
	size, err := f.Size()
	if size > page+vfs.PageBytes {
		err = f.Truncate(page + vfs.PageBytes)
	}
	if holes, ok := f.(vfs.Puncher); err == nil && (page == 0 || ok && holes.Punch(0, page) == nil) {
		_ = s.fs.Rename(name, path.Join(path.Dir(name), ".weed.bad."+strings.TrimSuffix(path.Base(name), shardExtension)))
	}
}

// Delete removes a shard, if it is here.
func (s *Shelf) Delete(id ShardID) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	sh := s.find(id)
	if sh == nil {
		return nil
	}
	if err := s.remove(sh); err != nil {
		return fmt.Errorf("delete %s: %w", id, err)
	}
	s.mu.Lock()
	delete(s.shards, id)
	s.revision++
	s.mu.Unlock()
	s.changed()
	return sh.file.Close()
}

// Close closes the files. No Build may be running.
func (s *Shelf) Close() (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sh := range s.shards {
		err = errors.Join(err, sh.file.Close())
	}
	clear(s.shards)
	return err
}

// Directory is the Network of a tool without servers: it looks for every shard in one directory.
type Directory struct {
	FS   vfs.FS
	Path string
}

// Near implements Network.
func (Directory) Near(string) bool { return true }

// Read implements Network.
func (d Directory) Read(_ string, id ShardID, p []byte, offset int64) error {
	file, err := d.FS.OpenFile(path.Join(d.Path, id.fileName()), os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is not in %s: copy it there from the server that holds it", id.fileName(), d.Path)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	return readShard(file, id, p, offset)
}
