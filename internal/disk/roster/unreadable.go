package roster

import (
	"errors"
	"path"
	"slices"

	"weed/internal/disk/vfs"
)

// restoredNames are the small files that a volume server reads at its start, and writes again if they are damaged.
var restoredNames = []string{identityName, FileName, ".weed.clock", ClusterName, ".weed.life", ".weed.limit"}

// EmptyUnreadable replaces a small file that has a bad sector by an empty file, which its reader takes for damaged and writes again.
// A sector may take longer to fail than that reader waits, and the whole disk would then count as hung at every start.
//
// It reads the files of the volume server and the files with more names, and waits for as long as the disk takes.
func EmptyUnreadable(fsys vfs.FS, dir string, more ...string) {
	bad := slices.DeleteFunc(slices.Concat(restoredNames, more), func(name string) bool {
		return !errors.As(read(fsys, path.Join(dir, name), new(struct{})), new(sectorError))
	})
	// If several files fail, it is the disk that has failed, and the files may come back with it.
	if len(bad) != 1 {
		return
	}
	// The old file is kept, because a later read may succeed.
	if name := path.Join(dir, bad[0]); fsys.Rename(name, name+".damaged") == nil {
		_ = vfs.Replace(fsys, name, 0o600, nil) // the probe reports a disk that takes no writes
	}
}
