// Package split turns the directories of one volume server into disks that are volume servers of their own. It copies no data.
//
// One directory keeps the server's identity. Each other directory gets a new identity that names the former server. When its server
// reports, the masters put it in the place of the former server, in the volumes and shards that it has.
package split

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/storage"
	"weed/takeover/view"
)

// Split makes each of dirs a disk that only a volume server with Config.Disk opens. keeper is one of dirs, and keeps its identity.
// Directories that do not exist are created. No server may have a directory open that is not a disk yet.
//
// After an error or a crash, repeat the call with the same directories. Directories that are disks already are only read.
// A directory that is added after keeper has become a disk takes the place of no server: its volumes may be out of date.
func Split(dirs []string, keeper string) error {
	return split(view.FS{FS: vfs.OS, Dirs: dirs}, dirs, keeper)
}

// directory is a directory that is not a disk yet.
type directory struct {
	path    string
	had     storage.Identity
	volumes []storage.Files
}

func split(fsys vfs.FS, dirs []string, keeper string) error {
	at := slices.IndexFunc(dirs, func(dir string) bool { return path.Clean(dir) == path.Clean(keeper) })
	if at < 0 {
		return fmt.Errorf("the directory %s is to keep the server's identity, and is not among the disks", keeper)
	}
	dirs = slices.Concat(dirs[at:at+1], dirs[:at], dirs[at+1:])
	todo, err := unmarked(fsys, dirs)
	if err != nil || len(todo) == 0 {
		return err
	}
	if len(todo) == len(dirs) {
		if err := checkMounted(fsys, dirs); err != nil {
			return err
		}
	}
	for _, d := range todo {
		if err := storage.MakeDirectory(fsys, d.path); err != nil {
			return fmt.Errorf("directory %s can't be created: %w", d.path, err)
		}
		lock, err := storage.LockDirectory(fsys, d.path)
		if err != nil {
			return err
		}
		defer lock.Close()
	}
	if todo[0].path != dirs[0] {
		return markAll(fsys, todo, func(directory) string { return "" })
	}
	return convert(fsys, todo)
}

// unmarked returns the directories that are not disks yet.
func unmarked(fsys vfs.FS, dirs []string) (todo []directory, err error) {
	for _, dir := range dirs {
		had, isDisk, err := storage.IdentityOf(fsys, dir)
		if corrupt := (*storage.CorruptError)(nil); err != nil && !errors.As(err, &corrupt) { // a server ignores a damaged identity too
			return nil, fmt.Errorf("directory %s: %w", dir, err)
		}
		if !isDisk {
			todo = append(todo, directory{path: dir, had: had})
		}
	}
	return todo, nil
}

// checkMounted refuses an empty mount point at which the server remembers a disk.
func checkMounted(fsys vfs.FS, dirs []string) error {
	var found []roster.Finding
	for _, dir := range dirs {
		found = append(found, roster.Look(fsys, dir))
	}
	_, places := roster.Match(found)
	for i, p := range places {
		if p.Err != nil {
			return fmt.Errorf("the directory %s can't be converted, because %w: mount its disk, or leave it out of -disks", dirs[i], p.Err)
		}
	}
	return nil
}

// convert splits a server. The first directory keeps the identity.
func convert(fsys vfs.FS, todo []directory) error {
	keeper := todo[0]
	for i := range todo {
		d := &todo[i]
		var err error
		if d.volumes, err = volumesIn(fsys, d.path); err != nil {
			return err
		}
		if d.had.ID == "" && len(d.volumes) > 0 { // a server with -dir would give it this identity
			d.had = keeper.had
		}
	}
	// This is complete before the first directory is marked, so a repetition need not look into disks.
	if err := setDuplicatesAside(todo); err != nil {
		return err
	}
	if err := markAll(fsys, todo[1:], func(d directory) string { return d.had.Name }); err != nil {
		return err
	}
	// The keeper would miss the other directories. Their own lists no longer apply, because their ids have changed.
	if err := fsys.Remove(path.Join(keeper.path, roster.FileName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("directory %s: %w", keeper.path, err)
	}
	if keeper.had.ID == "" {
		keeper.had.ID = rand.Text()
	}
	return storage.MarkDisk(fsys, keeper.path, keeper.had) // last, because it says that the split is complete
}

// markAll gives directories new identities.
func markAll(fsys vfs.FS, dirs []directory, former func(directory) string) error {
	for _, d := range dirs {
		if err := storage.MarkDisk(fsys, d.path, storage.Identity{ID: rand.Text(), Former: former(d)}); err != nil {
			return err
		}
	}
	return nil
}
