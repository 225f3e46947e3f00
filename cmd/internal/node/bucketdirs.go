package node

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	s3request "weed/s3/request"
)

// pendingBucketsFile lists the buckets of -s3.bucketDirs until they exist. So an interrupted first start forgets no bucket, and a later
// start brings no deleted bucket back.
const pendingBucketsFile = ".weed.buckets"

// bucketDirs returns the buckets that the directories of a new store ask for.
func (f *serverFlags) bucketDirs(dirs []string, logger *slog.Logger) (names []string) {
	if !f.takesBucketDirs || !f.s3.on {
		return nil
	}
	for _, dir := range dirs {
		entries, _ := os.ReadDir(dir) // the volume server reports that
		for _, entry := range entries {
			name := entry.Name()
			if name[0] == '.' || name == "lost+found" || slices.Contains(roster.StateNames, name) {
				continue
			}
			path := filepath.Join(dir, name)
			if info, err := os.Stat(path); err != nil || !info.IsDir() { // a link to a directory counts, too
				continue
			}
			if err := errors.Join(s3request.CheckBucketName(name), checkEmpty(path)); err != nil {
				logger.Warn("a directory does not become a bucket", "directory", path, "reason", err)
			} else if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

func checkEmpty(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	switch _, err := dir.ReadDir(1); err {
	case io.EOF:
		return nil
	case nil:
		return errors.New("it is not empty: create the bucket, and upload the files with an S3 client")
	default:
		return err
	}
}

// addPendingBuckets lets the gateway create the buckets that this start has found, or that an interrupted first start has left.
func (g *gateway) addPendingBuckets(names []string, logger *slog.Logger) error {
	path := filepath.Join(g.dir, pendingBucketsFile)
	if len(names) > 0 {
		if err := vfs.Replace(vfs.OS, path, 0o600, []byte(strings.Join(names, "\n")+"\n")); err != nil {
			return fmt.Errorf("record the first buckets: %w", err)
		}
	} else if text, err := os.ReadFile(path); err == nil {
		names = slices.DeleteFunc(strings.Fields(string(text)), func(name string) bool { return s3request.CheckBucketName(name) != nil })
	} else if !errors.Is(err, fs.ErrNotExist) { // one bad disk must not end the start
		logger.Warn("buckets of an interrupted first start may be missing", "error", err)
	}
	if len(names) == 0 {
		return nil
	}
	g.cfg.Buckets = append(g.cfg.Buckets, names...)
	g.bucketsCreated = func() {
		logger.Info("empty directories have become buckets", "buckets", strings.Join(names, ","))
		if err := errors.Join(os.Remove(path), vfs.OS.SyncDir(g.dir)); err != nil {
			logger.Warn("the next start creates these buckets again", "error", err)
		}
	}
	return nil
}
