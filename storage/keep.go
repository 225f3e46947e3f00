package storage

import (
	"errors"
	"fmt"
	"path"

	"weed/internal/disk/vfs"
)

// maxKeptBytes bounds a file of KeepFile.
const maxKeptBytes = maxMetaBytes

// KeepFile writes a small file of its owner's into every directory that can be written, so that after a crash each has the old one or the new
// one. Names begin with ".weed.".
func (s *Store) KeepFile(name string, content []byte) error {
	if len(content) > maxKeptBytes {
		return fmt.Errorf("%s of %d bytes: at most %d", name, len(content), maxKeptBytes)
	}
	var errs []error
	for i := range s.dirs {
		errs = append(errs, s.KeepFileIn(i, name, content))
	}
	return errors.Join(errs...)
}

// KeepFileIn is KeepFile for the directory with this ordinal.
func (s *Store) KeepFileIn(dir int, name string, content []byte) error {
	d := s.dirs[dir]
	disk := d.writable()
	if disk == nil {
		return nil
	}
	d.keeping.Lock()
	defer d.keeping.Unlock()
	return vfs.Replace(disk, path.Join(d.Path, name), 0o640, content)
}

// KeptFiles returns what the open directories have of a file of KeepFile: one element for each that has it.
func (s *Store) KeptFiles(name string) (contents [][]byte, err error) {
	for _, d := range s.dirs {
		open := d.open.Load()
		if open == nil {
			continue
		}
		content, e := readSmallFile(open.fs, path.Join(d.Path, name))
		if err = errors.Join(err, ignoreMissing(e)); e == nil {
			contents = append(contents, content)
		}
	}
	return contents, err
}

// Inherit gives a directory that joins a running store the identity, the size limit, and these files of KeepFile. It comes before Enter.
func (l *Listing) Inherit(own Identity, names ...string) error {
	dir := l.s.dirs[l.dir].Path
	kept, err := l.s.readIdentity(l.open.fs, dir)
	if err == nil && kept != own {
		err = saveIdentity(l.open.fs, dir, own.file(l.s.cfg.identityVersion(l.open.fs, dir)))
	}
	for _, name := range append(names, limitName) {
		if contents, _ := l.s.KeptFiles(name); err == nil && len(contents) > 0 { // another disk's error is not this directory's
			err = vfs.Replace(l.open.fs, path.Join(dir, name), 0o640, contents[0])
		}
	}
	return err
}
