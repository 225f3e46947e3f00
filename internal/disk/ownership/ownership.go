// Package ownership keeps a store usable by its server after a tool has changed it as another user, usually with sudo.
//
// Tools replace files by renaming new files over them, often inside libraries. So this package does not intercept their calls. It records the
// owners and modes before the tool runs, and corrects them afterwards, also if the tool fails. A tool that is killed leaves its files as they are.
//
// The directories may belong to an unprivileged user. Root therefore follows no link out of them, and gives away only its own new files.
package ownership

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"
)

// A Tree is a directory that a tool may change or create.
type Tree struct {
	Dir string
	// Shallow leaves out the subdirectories.
	Shallow bool
	// Model is a file whose owner the new files get. If it is "", they get the owner of the closest directory that has existed before.
	Model string
}

// Preserve calls work. Then each file that work has replaced gets its former owner and mode back. If the process runs as root, new files and
// directories get the owner that Tree describes. Preserve returns the error of work, joined with its own.
func Preserve(work func() error, trees ...Tree) error {
	var snapshots []*snapshot
	for _, tree := range trees {
		s, err := take(tree)
		if err != nil { // work meets the same error, and explains it better
			continue
		}
		defer func() { _ = s.root.Close() }() // it is only a handle of the directory
		snapshots = append(snapshots, s)
	}
	errs := []error{work()}
	for _, s := range snapshots {
		errs = append(errs, s.restore())
	}
	return errors.Join(errs...)
}

type owner struct{ uid, gid uint32 }

// attributes describe a file at one moment.
type attributes struct {
	owner
	mode fs.FileMode
	id   fileID
}

// fileID identifies an unchanged file under any name. The time is needed because file systems reuse inodes at once.
type fileID struct {
	inode    uint64
	modified int64
}

func attributesOf(info fs.FileInfo) attributes {
	stat := info.Sys().(*syscall.Stat_t)
	return attributes{owner{stat.Uid, stat.Gid}, info.Mode(), fileID{stat.Ino, info.ModTime().UnixNano()}}
}

// A snapshot is a Tree before the tool has run. Its paths are relative to root.
type snapshot struct {
	root    *os.Root // Tree.Dir, or its closest ancestor that exists
	top     string   // "." or else the highest directory that is missing
	shallow bool
	model   *owner // nil without Tree.Model

	files  map[string]attributes
	ofRoot map[fileID]bool          // files of root, which a rename must not give away
	users  map[string]map[owner]int // by directory: how many entries each other user owns there
}

func take(tree Tree) (*snapshot, error) {
	s := &snapshot{top: ".", shallow: tree.Shallow, files: map[string]attributes{}, ofRoot: map[fileID]bool{}, users: map[string]map[owner]int{}}
	if info, err := os.Stat(tree.Model); err == nil {
		s.model = new(attributesOf(info).owner)
	}
	dir, err := filepath.Abs(tree.Dir)
	if err != nil {
		return nil, err
	}
	for s.root, err = os.OpenRoot(dir); errors.Is(err, fs.ErrNotExist); s.root, err = os.OpenRoot(dir) {
		dir, s.top, s.shallow = filepath.Dir(dir), filepath.Base(dir), false
	}
	if err != nil {
		return nil, err
	}
	s.walk(".", s.shallow || s.top != ".", s.record)
	return s, nil
}

// walk visits the directories and regular files from top on. It skips what it can't read, because the tool can't change that either.
func (s *snapshot) walk(top string, shallow bool, visit func(name string, now attributes)) {
	_ = fs.WalkDir(s.root.FS(), top, func(name string, entry fs.DirEntry, err error) error { // the function returns no error
		if err != nil || !entry.IsDir() && !entry.Type().IsRegular() {
			return nil //nolint:nilerr // see above
		}
		if info, err := s.root.Lstat(name); err == nil {
			visit(name, attributesOf(info))
		}
		if shallow && entry.IsDir() && name != top {
			return fs.SkipDir
		}
		return nil
	})
}

func (s *snapshot) record(name string, a attributes) {
	s.files[name] = a
	if a.uid == 0 {
		s.ofRoot[a.id] = true
		return
	}
	dir := path.Dir(name)
	if s.users[dir] == nil {
		s.users[dir] = map[owner]int{}
	}
	s.users[dir][a.owner]++
}

// ownerOfNew returns the owner for a path that did not exist.
func (s *snapshot) ownerOfNew(name string) owner {
	if s.model != nil {
		return *s.model
	}
	dir, found := s.files[name]
	for !found && name != "." {
		name = path.Dir(name)
		dir, found = s.files[name]
	}
	// The volume of a container often belongs to root, and lets the server write through its mode. The files then show who the server is.
	// In a sticky directory such as /tmp they belong to strangers.
	best, most := dir.owner, 0
	if dir.uid == 0 && dir.mode&0o022 != 0 && dir.mode&fs.ModeSticky == 0 {
		for user, count := range s.users[name] {
			if cmp.Or(cmp.Compare(count, most), cmp.Compare(best.uid, user.uid), cmp.Compare(best.gid, user.gid)) > 0 {
				best, most = user, count
			}
		}
	}
	return best
}

// restore corrects all files, and returns the first failure.
func (s *snapshot) restore() (first error) {
	s.walk(s.top, s.shallow, func(name string, now attributes) {
		want, existed := s.files[name]
		if !existed || want.mode.Type() != now.mode.Type() {
			if os.Geteuid() != 0 || now.uid != 0 || s.ofRoot[now.id] {
				return
			}
			want = attributes{owner: s.ownerOfNew(name), mode: now.mode}
		}
		if want.owner == now.owner && want.mode == now.mode {
			return
		}
		if err := s.change(name, now, want); err != nil && first == nil {
			first = fmt.Errorf("%s needs the owner %d:%d and the mode %o, or the server may be unable to open it: correct that with chown and chmod: %w",
				filepath.Join(s.root.Name(), name), want.uid, want.gid, want.mode.Perm(), err)
		}
	})
	return first
}

// change sets the owner and the mode of a file durably.
func (s *snapshot) change(name string, now, want attributes) error {
	f, err := s.root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // nothing is written to it
	info, err := f.Stat()
	if err != nil {
		return err
	}
	// The directory's owner may have put a link to another file there.
	if stat := info.Sys().(*syscall.Stat_t); stat.Ino != now.id.inode || !info.IsDir() && stat.Nlink > 1 {
		return nil
	}
	if want.owner != now.owner {
		// A user can't choose a foreign group, but the server needs none if that user still owns the file.
		if err = f.Chown(int(want.uid), int(want.gid)); want.uid == now.uid {
			err = nil
		}
	}
	return errors.Join(err, f.Chmod(want.mode), f.Sync())
}
