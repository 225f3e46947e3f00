package secret

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"weed/internal/disk/vfs"
	"weed/internal/text/plaintext"
)

// maxFileBytes is more than any secret has: a file that is longer is another one.
const maxFileBytes = 8192

// Read reads a secret from its file. A file that all users can read or write is refused, unless its file system allows no other
// mode: see OpenFile. Access of its group is not refused: see SharedWithGroup. Errors: fs.ErrNotExist, ErrMalformed, ErrNewer.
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
	if info.Mode().IsRegular() && info.Mode().Perm()&0o006 != 0 && !acceptOpen(path) {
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

var openFile atomic.Pointer[string]

// acceptOpen reports whether chmod can't close a file. A refusal would then protect nothing, and would keep a store from its own data.
func acceptOpen(path string) bool {
	fixed := vfs.HasFixedModes(path)
	if abs, _ := filepath.Abs(path); fixed {
		openFile.Store(new(cmp.Or(abs, path)))
	}
	return fixed
}

// OpenFile returns a file that Read has accepted in this process although all users can read it, or "".
func OpenFile() string { return *cmp.Or(openFile.Load(), new("")) }

// SharedWithGroup reports whether the group of a file can read or write it. That deserves a warning and no more: Kubernetes gives
// the group these rights on all files of a volume whenever it starts a pod with an fsGroup.
func SharedWithGroup(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o060 != 0
}

// Write keeps a secret in a new file that only this user can read. It makes directories, and replaces no file:
// fs.ErrExist.
func Write(path string, s *Secret) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	return vfs.PublishNew(path, 0o600, vfs.Content([]byte(s.Text()+"\n")))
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
	if err == nil { // so the first start meets what the second start would
		s, err = Read(path)
	}
	return s, err == nil, err
}
