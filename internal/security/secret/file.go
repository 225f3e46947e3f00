package secret

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"weed/internal/text/plaintext"
)

// maxFileBytes is more than any secret has: a file that is longer is another one.
const maxFileBytes = 8192

// Read reads a secret from its file. A file that all users can read or write is refused; access of its group is not, see
// SharedWithGroup. Errors: fs.ErrNotExist, ErrMalformed, ErrNewer.
func Read(path string) (*Secret, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.Mode().IsRegular() && info.Mode().Perm()&0o006 != 0 {
		return nil, fmt.Errorf("all users of this machine can read or change the secret in %[1]s: chmod 600 %[1]s", path)
	}
	text, err := io.ReadAll(io.LimitReader(f, maxFileBytes))
	if err != nil {
		return nil, err
	}
	s, err := Parse(string(plaintext.Decode(text)))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}

// SharedWithGroup reports whether the group of a file can read or write it. That deserves a warning and no more: Kubernetes gives
// the group these rights on all files of a volume whenever it starts a pod with an fsGroup.
func SharedWithGroup(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o060 != 0
}

// Write keeps a secret in a new file that only this user can read. It makes directories, and replaces no file:
// fs.ErrExist.
func Write(path string, s *Secret) error {
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, filepath.Base(path)+".*") // of mode 0600
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	_, err = f.WriteString(s.Text() + "\n")
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Link(f.Name(), path); err != nil { // whole or not at all
		return err
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// ReadOrMake reads the secret in a file, or makes one there.
func ReadOrMake(path string) (s *Secret, made bool, err error) {
	if s, err = Read(path); !errors.Is(err, fs.ErrNotExist) {
		return s, false, err
	}
	s = New()
	if err = Write(path, s); errors.Is(err, fs.ErrExist) { // another process was faster
		s, err = Read(path)
		return s, false, err
	}
	return s, err == nil, err
}
