package storage

import (
	"errors"
	"io/fs"
	"strings"

	"weed/internal/disk/vfs"
)

// A volume's files are replaced as one. The new ones are made beside the old ones under names with a suffix, durably; a
// file that tells the suffix appears; the new files get the names of the old ones; that file goes. From when it is there
// whoever opens the volume renames what is left to be renamed. So after a crash there are the old files or the new ones.
// All of it happens in one directory: of a rename between two a crash may undo a half.

// swapExtension is that of the file that says that a swap is under way.
const swapExtension = ".swap"

// partialSuffix is that of files that are to take the place of a volume's: of a log that a backup has not copied to its end.
const partialSuffix = ".backup"

// suffixFS is a file system in which all files have a suffix behind their names; directories have not.
type suffixFS struct {
	vfs.FS
	suffix string
}

func (s suffixFS) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	return s.FS.OpenFile(name+s.suffix, flag, perm)
}

func (s suffixFS) Stat(name string) (fs.FileInfo, error) { return s.FS.Stat(name + s.suffix) }
func (s suffixFS) Remove(name string) error              { return s.FS.Remove(name + s.suffix) }
func (s suffixFS) Rename(oldName, newName string) error {
	return s.FS.Rename(oldName+s.suffix, newName+s.suffix)
}

// Partial names the files that Swap brings into the place of these.
func (f Files) Partial() Files {
	f.FS = suffixFS{f.FS, partialSuffix}
	return f
}

// Swap replaces the files by the Partial ones, whose volume was closed.
func (f Files) Swap() error { return f.swapFrom(partialSuffix) }

func (f Files) swapFrom(suffix string) error {
	if err := errors.Join(f.remove(".crc"), f.FS.SyncDir(f.Dir)); err != nil { // the new ones may have no `.crc`
		return err
	}
	if err := vfs.Replace(f.FS, f.Base()+swapExtension, 0o640, []byte(suffix+"\n")); err != nil {
		return err
	}
	return f.FinishSwap()
}

// FinishSwap completes a Swap if one is under way.
func (f Files) FinishSwap() error {
	base := f.Base()
	text, err := readSmallFile(f.FS, base+swapExtension)
	if err != nil {
		return ignoreMissing(err)
	}
	suffix, complete := strings.CutSuffix(string(text), "\n")
	if !complete || suffix != partialSuffix && suffix != draftSuffix {
		return &CorruptError{Path: base + swapExtension, Offset: 0, Reason: "it does not say which files are to take the volume's place"}
	}
	for _, ext := range []string{".dat", ".idx", ".crc", ".meta"} {
		if err := ignoreMissing(f.FS.Rename(base+ext+suffix, base+ext)); err != nil {
			return err
		}
	}
	if err := errors.Join(f.remove(".sum"), f.FS.SyncDir(f.Dir)); err != nil { // that is about the old ones
		return err
	}
	return errors.Join(f.remove(swapExtension), f.FS.SyncDir(f.Dir))
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
