package node

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestLinkedDirectoryBecomesABucket(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.Symlink(t.TempDir(), filepath.Join(dir, "photos")), os.WriteFile(filepath.Join(dir, "notes"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	f := serverFlags{takesBucketDirs: true, s3: s3Flags{on: true}}
	if got := f.bucketDirs([]string{dir}, slog.New(slog.DiscardHandler)); !slices.Equal(got, []string{"photos"}) {
		t.Errorf("the buckets are %v", got)
	}
}
