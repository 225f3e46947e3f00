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
	"time"
)

// MaxFileBytes bounds a file.
const MaxFileBytes = 64 << 20

var (
	// ErrLocked says that the target refuses to remove a file now.
	ErrLocked = errors.New("the file can't be removed now")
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
	// Remove frees a file's space. A missing file is no error. Errors: ErrLocked.
	Remove(ctx context.Context, name string) error
	// String names the target for people.
	String() string
}

// Open returns the target at a directory's path, or at s3://bucket/prefix. It touches nothing there.
func Open(place string, s3 S3Config) (Target, error) {
	if path, ok := strings.CutPrefix(place, "s3://"); ok {
		return openBucket(path, s3)
	}
	if place == "" || strings.Contains(place, "://") {
		return nil, fmt.Errorf("%q is no target: give a directory, or s3://bucket/prefix", place)
	}
	if s3 != (S3Config{}) {
		return nil, fmt.Errorf("%s is a directory, and needs no endpoint or credentials", place)
	}
	return Dir(place), nil
}
