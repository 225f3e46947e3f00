package node

import (
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"weed/internal/ops/seaweed"
)

// This file notices the data and the settings of another store, which a start would pass over in silence.

// checkNoMinIO refuses to begin a store in MinIO's directory. The store would look healthy, and have none of the objects.
func checkNoMinIO(dir string) error {
	drive := minIODriveOf(dir)
	if drive == "" {
		return nil
	}
	// Only files prove a store. A directory may be a bucket, whatever its name.
	for _, pattern := range []string{".weed.id", "*.dat", "cluster.secret", "master/raft.db", "filer/filer.db"} {
		names, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		for _, name := range names {
			if info, err := os.Stat(filepath.Join(dir, name)); err == nil && !info.IsDir() {
				return nil
			}
		}
	}
	return fmt.Errorf("%s holds the data of MinIO, which weed can't read in place. Start MinIO on it again, start weed on an empty directory, and copy with "+
		"weed import -from=http://MINIO:9000. Then stop the writers, and repeat that with -finish: see docs/tasks/from-minio.md. "+
		"A Compose file can do all that: see docs/tasks/minio-compose.md", drive)
}

// minIODriveOf returns MinIO's directory if dir is that directory, or is in one of its buckets. Otherwise it returns "".
func minIODriveOf(dir string) string {
	if exists(filepath.Join(dir, ".minio.sys")) {
		return dir
	}
	for at, err := filepath.Abs(dir); err == nil && at != filepath.Dir(at); at = filepath.Dir(at) {
		if exists(filepath.Join(filepath.Dir(at), ".minio.sys", "buckets", filepath.Base(at))) {
			return filepath.Dir(at)
		}
	}
	return ""
}

// warnOfSeaweedFS reports the metadata and the settings of SeaweedFS's filer, when a filer or a gateway begins with an empty store in dir.
func warnOfSeaweedFS(dir string, logger *slog.Logger) {
	if _, err := os.Stat(filepath.Join(dir, "filer.db")); err == nil {
		return
	}
	for _, near := range []string{dir, filepath.Dir(dir)} {
		if path := filepath.Join(near, "filerldb2"); exists(path) {
			logger.Warn("SeaweedFS's files and buckets are not served until you load them, before any client writes: see docs/reference/seaweedfs.md", "metadata", path)
		}
	}
	for _, config := range seaweed.SecurityDirs() {
		for _, name := range []string{"filer.toml", "notification.toml"} {
			if path := filepath.Join(config, name); exists(path) {
				logger.Warn("a file with SeaweedFS's settings is not used, and the metadata begins empty: see docs/reference/seaweedfs.md", "file", path)
			}
		}
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
