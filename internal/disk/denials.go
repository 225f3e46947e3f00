package disk

import (
	"errors"
	"io/fs"
	"slices"
	"sync"
	"syscall"
)

// maxDenials bounds the files that denials remembers. One is enough for a report.
const maxDenials = 16

// denials remembers the files whose last opening has failed for lack of permission.
type denials struct {
	mu    sync.Mutex
	names []string
}

// note records the outcome of a call that has opened or removed a file.
func (d *denials) note(name string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch i, denied := slices.Index(d.names, name), errors.Is(err, syscall.EACCES); {
	case denied && i < 0 && len(d.names) < maxDenials:
		d.names = append(d.names, name)
	case !denied && i >= 0:
		d.names = slices.Delete(d.names, i, i+1)
	}
}

// Denied returns a file that could not be opened for lack of permission, or "".
func (f *FS) Denied() string {
	f.denials.mu.Lock()
	defer f.denials.mu.Unlock()
	if len(f.denials.names) == 0 {
		return ""
	}
	return slices.Min(f.denials.names)
}

// DeniedPath returns the path for which an error reports a lack of permission, or "". EPERM does not count: it is how a file system
// refuses an immutable file, which no other owner could change either.
func DeniedPath(err error) string {
	if failed, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(failed, syscall.EACCES) {
		return failed.Path
	}
	return ""
}
