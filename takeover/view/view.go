// Package view shows directories of SeaweedFS as package storage expects them: a `.dat` and an `.idx` for each volume.
//
//   - The shards of an erasure-coded volume appear as these two files, which can only be read.
//   - An index file with 5-byte offsets, or one in another directory, is left as it is. It appears in our form, and is copied to
//     `.widx` when it is first opened for writing. From then on that file is the volume's `.idx`.
//
// Everything else is passed through. The view keeps no state: it goes by the files that are there.
package view

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// OwnIdx ends the name of an index file that stands in for one of SeaweedFS.
const OwnIdx = ".widx"

// FS is a vfs.FS.
type FS struct {
	vfs.FS
	Dirs   []string // of one server: the shards of a volume may lie in any
	IdxDir string   // "" if index files lie beside their logs
	// Without is the extension of a shard that is not read, but computed from the others; "" for none.
	Without string
}

// Over returns the view of another file system, which wrap makes of the present one.
func (f FS) Over(wrap func(vfs.FS) vfs.FS) vfs.FS {
	f.FS = wrap(f.FS)
	return f
}

func split(name string) (base, ext string) {
	ext = path.Ext(name)
	return strings.TrimSuffix(name, ext), ext
}

func (f FS) exists(name string) bool {
	_, err := f.FS.Stat(name)
	return !errors.Is(err, fs.ErrNotExist)
}

// everywhere returns the files of a volume with an extension, in all directories.
func (f FS) everywhere(base, ext string) (names []string) {
	for _, dir := range append(slices.Clip(f.Dirs), f.IdxDir) {
		if name := path.Join(dir, path.Base(base)+ext); dir != "" && f.exists(name) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// real returns the name that a file has on the disk.
func (f FS) real(name string) string {
	if base, ext := split(name); ext == ".idx" && f.exists(base+OwnIdx) {
		return base + OwnIdx
	}
	return name
}

// HasShards reports whether a volume has the index of an erasure-coded one.
func (f FS) HasShards(base string) bool { return len(f.everywhere(base, ".ecx")) > 0 }

// IsCoded reports whether a volume is there as shards only, and appears under this base name: where its first shard lies.
func (f FS) IsCoded(base string) bool {
	if !f.HasShards(base) || len(f.everywhere(base, ".dat")) > 0 {
		return false
	}
	for i := range maxShards {
		if found := f.everywhere(base, shardExtension(i)); len(found) > 0 {
			return path.Dir(found[0]) == path.Dir(base)
		}
	}
	return false
}

// OpenFile implements vfs.FS.
func (f FS) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	base, ext := split(name)
	if ext != ".dat" && ext != ".idx" {
		return f.FS.OpenFile(name, flag, perm)
	}
	if f.IsCoded(base) {
		if flag != os.O_RDONLY {
			return nil, &fs.PathError{Op: "open", Path: name, Err: errCoded}
		}
		return f.openCoded(base, ext)
	}
	if ext == ".idx" && f.real(name) == name && !f.exists(base+".meta") { // else the volume was opened before, and has its index file
		switch theirs, err := f.theirIdx(base); {
		case err != nil, theirs != nil && flag == os.O_RDONLY:
			return theirs, err
		case theirs != nil:
			if err := errors.Join(Copy(f.FS, base+OwnIdx, io.NewSectionReader(theirs, 0, 1<<62)), theirs.Close()); err != nil {
				return nil, err
			}
		}
	}
	return f.FS.OpenFile(f.real(name), flag, perm)
}

// IdxOf returns where SeaweedFS has the index file of a volume, "" if nowhere.
func (f FS) IdxOf(base string) string {
	for _, dir := range []string{f.IdxDir, path.Dir(base)} {
		if name := path.Join(dir, path.Base(base)+".idx"); dir != "" && f.exists(name) {
			return name
		}
	}
	return ""
}

// theirIdx returns an index file that can't be used as it is, in our form. It is nil for any other.
func (f FS) theirIdx(base string) (vfs.File, error) {
	name := f.IdxOf(base)
	if name == "" || !f.exists(base+".dat") {
		return nil, nil
	}
	dat, err := f.FS.OpenFile(base+".dat", os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer dat.Close()
	datBytes, err := dat.Size()
	if err != nil {
		return nil, err
	}
	info, _ := f.Info(base) // what is wrong with it is for package storage to say
	idx, err := openEntries(f.FS, name, dat, info)
	if err != nil {
		return nil, err
	}
	if idx.width == narrow && name == path.Clean(base+".idx") {
		return nil, idx.Close()
	}
	return idx.file(base+".idx", datBytes > record.MaxVolumeSizeBytes, nil), nil
}

// Stat implements vfs.FS. For the log of an erasure-coded volume it describes the `.ecx` file.
func (f FS) Stat(name string) (fs.FileInfo, error) {
	info, err := f.FS.Stat(f.real(name))
	if base, ext := split(name); err != nil && ext == ".dat" && f.IsCoded(base) {
		for _, ecx := range f.everywhere(base, ".ecx") {
			info, err = f.FS.Stat(ecx)
		}
	}
	return info, err
}

// codedExtensions are those of the files of an erasure-coded volume.
var codedExtensions = regexp.MustCompile(`^\.ec(\d\d|x|j|sum)$`)

// renamed is an entry of a directory under another name.
type renamed struct {
	fs.DirEntry
	name string
}

func (r renamed) Name() string { return r.name }

// ReadDir implements vfs.FS.
func (f FS) ReadDir(dir string) ([]fs.DirEntry, error) {
	entries, err := f.FS.ReadDir(dir)
	last := ""
	for _, e := range slices.Clone(entries) {
		if base, ext := split(e.Name()); base != last && codedExtensions.MatchString(ext) {
			if last = base; f.IsCoded(path.Join(dir, base)) {
				entries = append(entries, renamed{e, base + ".dat"})
			}
		}
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, err
}

// Rename implements vfs.FS.
func (f FS) Rename(oldName, newName string) error {
	if base, ext := split(newName); ext == ".idx" && f.IdxOf(base) != "" { // one of SeaweedFS gets its stand-in first, and stays
		if idx, err := f.OpenFile(newName, os.O_RDWR, 0); err == nil {
			_ = idx.Close()
		}
	}
	return f.FS.Rename(f.real(oldName), f.real(newName))
}

// Remove implements vfs.FS. With a log its shards go, or they would appear in its place.
func (f FS) Remove(name string) error {
	if base, ext := split(name); ext == ".dat" && f.HasShards(base) {
		if err := f.RemoveShards(base); err != nil {
			return err
		}
	}
	return f.FS.Remove(f.real(name))
}

// RemoveShards removes the files that a volume has because it is erasure-coded. The index goes first: without it they are no volume.
func (f FS) RemoveShards(base string) error {
	extensions := []string{".ecx", ".ecj", ".ecsum"}
	for i := range maxShards {
		extensions = append(extensions, shardExtension(i))
	}
	for _, ext := range extensions {
		for _, name := range f.everywhere(base, ext) {
			if err := f.FS.Remove(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// Copy makes a file, whole and durable or not at all.
func Copy(fsys vfs.FS, name string, content io.Reader) error {
	return vfs.ReplaceFrom(fsys, name, 0o640, content)
}

// shown is a file that is not on the disk: a head that is computed, and a tail in memory.
type shown struct {
	io.Closer
	name      string
	head      func(p []byte, offset int64) error // fills p
	headBytes int64
	tail      []byte
}

func (s *shown) ReadAt(p []byte, offset int64) (n int, err error) {
	if offset < s.headBytes {
		n = int(min(int64(len(p)), s.headBytes-offset))
		if err := s.head(p[:n], offset); err != nil {
			return 0, err
		}
	}
	if n += copy(p[n:], s.tail[min(max(offset-s.headBytes, 0), int64(len(s.tail))):]); n < len(p) {
		err = io.EOF
	}
	return n, err
}

func (s *shown) Size() (int64, error)             { return s.headBytes + int64(len(s.tail)), nil }
func (s *shown) Name() string                     { return s.name }
func (*shown) Sync() error                        { return nil }
func (*shown) Truncate(int64) error               { return syscall.EROFS }
func (*shown) WriteAt([]byte, int64) (int, error) { return 0, syscall.EROFS }
