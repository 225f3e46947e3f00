package target

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
)

// Unfinished ends the name of a file that is being written, or whose writer was killed.
const Unfinished = ".tmp"

// Dir is a target in a directory. The first Put creates it.
type Dir string

func (d Dir) String() string { return string(d) }

func (d Dir) path(name string) string { return filepath.Join(string(d), filepath.FromSlash(name)) }

// Put implements Target.
func (d Dir) Put(_ context.Context, name string, content []byte) error {
	final := d.path(name)
	if err := makeDir(filepath.Dir(final)); err != nil {
		return err
	}
	f, err := os.OpenFile(final+Unfinished, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if _, err = f.Write(content); err == nil {
		err = f.Sync()
	}
	if err = cmp.Or(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), final)
	}
	if err != nil {
		_ = os.Remove(f.Name()) // the first error says more
		return err
	}
	return syncDir(filepath.Dir(final))
}

// makeDir creates a directory and its parents durably.
func makeDir(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(dir)
	if err := makeDir(parent); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncDir(parent)
}

func syncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	if err = f.Sync(); errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		err = nil // some network file systems can't sync a directory
	}
	return errors.Join(err, f.Close())
}

// Get implements Target.
func (d Dir) Get(_ context.Context, name string) ([]byte, error) {
	f, err := os.Open(d.path(name))
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	return readAll(f, info.Size())
}

func readAll(r io.Reader, size int64) ([]byte, error) {
	if size < 0 || size > MaxFileBytes {
		return nil, ErrTooLarge
	}
	content := make([]byte, size)
	if _, err := io.ReadFull(r, content); err != nil {
		return nil, err
	}
	return content, nil
}

// List implements Target.
func (d Dir) List(ctx context.Context, dir string) iter.Seq2[File, error] {
	return func(yield func(File, error) bool) {
		err := fs.WalkDir(os.DirFS(string(d)), dir, func(name string, entry fs.DirEntry, err error) error {
			if err = cmp.Or(ctx.Err(), err); err != nil || entry.IsDir() {
				return unlessMissing(err)
			}
			// A file that has vanished is still listed. Thinning relies on a list of one moment.
			file := File{Name: name}
			if info, err := entry.Info(); err == nil {
				file.Bytes, file.Modified = info.Size(), info.ModTime()
			}
			if !yield(file, nil) {
				return fs.SkipAll
			}
			return nil
		})
		if err != nil {
			yield(File{}, fmt.Errorf("list %s: %w", d, err))
		}
	}
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Remove implements Target. It also removes directories that have become empty, except those at the top, which other runs may be writing to.
func (d Dir) Remove(_ context.Context, name string) error {
	err := unlessMissing(os.Remove(d.path(name)))
	// EPERM is how a file system refuses an immutable file, and EACCES how it refuses the user.
	if errors.Is(err, syscall.EPERM) {
		return fmt.Errorf("%w: %w", ErrLocked, err)
	} else if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	for dir := path.Dir(name); strings.Contains(dir, "/"); dir = path.Dir(dir) {
		if os.Remove(d.path(dir)) != nil {
			break
		}
	}
	return err
}
