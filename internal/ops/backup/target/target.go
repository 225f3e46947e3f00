// Package target stores the files of a backup, in a directory or in an S3 bucket. It does not know what they mean.
//
// A file is written once, and appears whole or not at all. Reads and listings see every write and removal that has returned.
package target

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"sync"
	"time"
)

// MaxFileBytes bounds a file.
const MaxFileBytes = 64 << 20

var (
	// ErrLocked says that a lock keeps a file for now.
	ErrLocked = errors.New("the file is locked")
	// ErrRefused says that the target will never remove a file for this user.
	ErrRefused = errors.New("the target refuses to remove files")
	// ErrTooLarge says that a file is longer than MaxFileBytes.
	ErrTooLarge = errors.New("the file is too large")
)

// File is an entry of a listing.
type File struct {
	Name     string // with slashes, from the target's root
	Bytes    int64
	Modified time.Time // by the target's clock
}

// Target is a place for files. All methods may be called concurrently.
type Target interface {
	// Put writes a new file durably.
	Put(ctx context.Context, name string, content []byte) error
	// Get reads a file. Errors: fs.ErrNotExist, ErrTooLarge.
	Get(ctx context.Context, name string) ([]byte, error)
	// List yields all files below a directory, which need not exist.
	List(ctx context.Context, dir string) iter.Seq2[File, error]
	// Remove frees a file's space. A missing file is no error. Errors: ErrLocked, ErrRefused.
	Remove(ctx context.Context, name string) error
	// String names the target for people.
	String() string
}

// Warnings are what an operator has to know about a target. Each is "" if there is nothing to say.
type Warnings struct {
	Tampered    string // somebody has deleted or overwritten files
	Unprotected string // that would go unnoticed
}

// TakeWarnings returns what the calls since the last TakeWarnings have found.
func TakeWarnings(t Target) (taken Warnings) {
	if b, ok := t.(*Bucket); ok {
		b.warnings.note(func(w *Warnings) { taken, *w = *w, Warnings{} })
	}
	return taken
}

// PeekWarnings is TakeWarnings that leaves the warnings for the next call.
func PeekWarnings(t Target) Warnings {
	if b, ok := t.(*Bucket); ok {
		return b.warnings.get()
	}
	return Warnings{}
}

type sharedWarnings struct {
	mu sync.Mutex
	Warnings
}

func (s *sharedWarnings) note(change func(*Warnings)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.Warnings)
}

func (s *sharedWarnings) get() (now Warnings) {
	s.note(func(w *Warnings) { now = *w })
	return now
}

// Open returns the target at a directory's path, or at s3://bucket/prefix. It touches nothing there.
func Open(place string, s3 S3Config) (Target, error) {
	if path, ok := strings.CutPrefix(place, "s3://"); ok {
		return openBucket(path, s3, stallTime)
	}
	if place == "" || strings.Contains(place, "://") {
		return nil, fmt.Errorf("%q is no target: give a directory, or s3://bucket/prefix", place)
	}
	if s3 != (S3Config{}) {
		return nil, fmt.Errorf("%s is a directory, and needs no endpoint or credentials", place)
	}
	return Dir(place), nil
}
