package secret

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"weed/internal/plaintext"
)

// maxFileBytes is more than any secret has: a file that is longer is another one.
const maxFileBytes = 8192

// Read reads a secret from its file. One that others than its owner can read is refused. Errors: fs.ErrNotExist,
// ErrMalformed, ErrNewer.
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
	if info.Mode().IsRegular() && info.Mode().Perm()&0o077 != 0 {
		return nil, fmt.Errorf("other users of this machine can read the secret in %[1]s: chmod 600 %[1]s", path)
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
