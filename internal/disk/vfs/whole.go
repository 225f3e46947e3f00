package vfs

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// The functions of this file write a file durably, and so that its name never stands for a part of it: they write a temporary file, sync
// it, rename it, and sync the directory.

// An UnchangedError says that the old file is certainly still there, also after a crash.
type UnchangedError struct{ error }

func (e *UnchangedError) Unwrap() error { return e.error }

// Replace writes a file that has one writer, such as a server's own. The temporary name is fixed, so crashes leave at most one file behind.
func Replace(fsys FS, name string, perm fs.FileMode, content []byte) error {
	return ReplaceFrom(fsys, name, perm, bytes.NewReader(content))
}

// ReplaceFrom is Replace for content of any size.
func ReplaceFrom(fsys FS, name string, perm fs.FileMode, content io.Reader) error {
	temp := name + ".tmp"
	f, err := fsys.OpenFile(temp, os.O_RDWR|os.O_CREATE|os.O_TRUNC, perm)
	if err != nil {
		return &UnchangedError{fmt.Errorf("create %s: %w", temp, err)}
	}
	if _, err = io.Copy(io.NewOffsetWriter(f, 0), content); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		_ = fsys.Remove(temp) // to free its space; the next call would replace it
		return &UnchangedError{fmt.Errorf("write %s: %w", temp, err)}
	}
	if err := fsys.Rename(temp, name); err != nil {
		return fmt.Errorf("rename %s: %w", temp, err)
	}
	if err := fsys.SyncDir(filepath.Dir(name)); err != nil {
		return fmt.Errorf("sync directory of %s: %w", name, err)
	}
	return nil
}

// Publish writes a file that other processes may be writing, too. It replaces an older file. After an error of write nothing is left.
func Publish(name string, perm fs.FileMode, write func(io.Writer) error) error {
	return publish(name, perm, write, os.Rename)
}

// PublishNew is like Publish, but never replaces a file: fs.ErrExist.
func PublishNew(name string, perm fs.FileMode, write func(io.Writer) error) error {
	return publish(name, perm, write, os.Link)
}

// Content returns a function for Publish that writes content.
func Content(content []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	}
}

func publish(name string, perm fs.FileMode, write func(io.Writer) error, place func(temp, name string) error) error {
	temp := name + "." + rand.Text()[:8] + ".part"
	f, err := os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, perm)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(f, 256<<10)
	if err = write(w); err == nil {
		err = errors.Join(w.Flush(), f.Sync())
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = place(temp, name)
	}
	_ = os.Remove(temp) // a rename has removed it already
	if err != nil {
		return err
	}
	// A user may name a directory that can be written but not read, or one on a file system that syncs no directories.
	if err := OS.SyncDir(filepath.Dir(name)); !errors.Is(err, fs.ErrPermission) && !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, syscall.EINVAL) {
		return err
	}
	return nil
}
