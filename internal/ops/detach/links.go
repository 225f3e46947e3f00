package detach

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"weed/internal/disk/roster"
)

// CheckUnshared refuses directories through which a change could reach the original. "cp -a" copies a symbolic link as a link, and "cp -al"
// shares the files themselves.
func CheckUnshared(dirs []string) error {
	var resolved []string
	for _, dir := range dirs {
		dir = filepath.Clean(dir) // Lstat would follow a link with a final slash
		info, err := os.Lstat(dir)
		if err != nil {
			return err
		}
		target, err := filepath.EvalSymlinks(dir)
		if err != nil {
			return err
		}
		if info.Mode()&fs.ModeSymlink != 0 {
			return fmt.Errorf("%s is a symbolic link to %s, which may be the original: copy the directory itself, and name the copy by its real path", dir, target)
		}
		resolved = append(resolved, target)
	}
	for _, dir := range resolved {
		if err := checkLinks(dir, resolved); err != nil {
			return err
		}
	}
	return nil
}

// checkLinks looks at the files below one of the named directories.
func checkLinks(dir string, named []string) error {
	type linked struct {
		path    string
		outside uint64 // links that the walk has not found
	}
	byInode := map[uint64]linked{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case entry != nil && entry.Name() == "lost+found": // only root may read it
			return fs.SkipDir
		case err != nil || !isChangedInPlace(entry.Name()):
			return err
		case entry.Type()&fs.ModeSymlink != 0:
			target, err := filepath.EvalSymlinks(path)
			if err == nil && !slices.ContainsFunc(named, func(dir string) bool { return roster.Within(target, dir) }) {
				err = fmt.Errorf("%s is a symbolic link to %s, which may be part of the original: replace the link with a copy, or add the "+
					"directory of a copy to -dir", path, target)
			}
			return err
		case !entry.Type().IsRegular():
			return nil
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		if stat := info.Sys().(*syscall.Stat_t); stat.Nlink > 1 {
			file, seen := byInode[stat.Ino]
			if !seen {
				file = linked{path, uint64(stat.Nlink)} // its type depends on the system
			}
			byInode[stat.Ino] = linked{file.path, file.outside - 1}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, file := range byInode {
		if file.outside > 0 {
			return fmt.Errorf("%s has a hard link in another directory, which may be the original: copy the store with cp -a, without -l", file.path)
		}
	}
	return nil
}

// isChangedInPlace reports whether a name is that of a file or a directory into which a server writes.
func isChangedInPlace(name string) bool {
	return slices.Contains([]string{"master", "filer", "raft"}, name) || strings.HasPrefix(name, "member-") ||
		slices.Contains([]string{".dat", ".idx", ".db"}, filepath.Ext(name))
}
