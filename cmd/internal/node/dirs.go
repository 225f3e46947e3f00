package node

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"weed/cmd/internal/cli"
	"weed/filer/store/bolt"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/raftstore"
	"weed/storage"
)

// checkDirs makes sure that a server can use the directories that its flags name, before it starts. It creates none: they
// are empty until the first write.
func checkDirs(flags *pflag.FlagSet, skipped ...string) error {
	var errs []error
	flags.VisitAll(func(f *pflag.Flag) {
		paths := []string{f.Value.String()}
		isOnlyDisk := false
		switch f.Name {
		case "mdir":
		case "master.mdir", "filer.dir":
			if !f.Changed { // then it lies in -dir
				return
			}
		case "dir":
			if flags.Lookup("max") != nil || flags.Lookup("volume.max") != nil { // of volumes
				paths = cli.SplitList(paths[0])
				isOnlyDisk = len(paths) == 1
			}
		default:
			return
		}
		if usesOtherStore(flags, f.Name) {
			return
		}
		// One bad disk must not keep the others offline. Where no directory was used before, a bad one is more likely a typing error.
		if len(paths) > 1 && slices.ContainsFunc(roster.Survey(vfs.OS, paths, surveyPatience), func(f roster.Finding) bool { return f.Used }) {
			return
		}
		for _, path := range paths {
			if slices.ContainsFunc(skipped, func(dir string) bool { return roster.Within(path, dir) }) {
				continue
			}
			if isOnlyDisk { // no other disk is kept waiting
				roster.EmptyUnreadable(vfs.OS, path)
			}
			err := checkDir(path)
			if f.Name == "dir" { // MinIO's directory often belongs to root, and a chown would not help
				err = cmp.Or(checkNoMinIO(path), err)
			}
			if f.Name == "dir" && flags.Lookup("max") != nil && errors.Is(err, unix.EROFS) && roster.Look(vfs.OS, path).Used {
				continue // a volume server serves reads from it
			}
			if path != "" && err != nil {
				errs = append(errs, cli.BadValue(f.Name, err))
			}
		}
	})
	return errors.Join(errs...)
}

// withDirFlag makes an error that is about a directory which another process uses name the flag that chose it.
func withDirFlag(flags *pflag.FlagSet, err error) error {
	for _, c := range []struct {
		inUse error
		names []string // the first of them that the server has
	}{
		{raftstore.ErrInUse, []string{"master.mdir", "mdir"}},
		{bolt.ErrInUse, []string{"filer.dir", "dir"}},
		{vfs.ErrLocked, []string{"dir"}},
	} {
		if !errors.Is(err, c.inUse) {
			continue
		}
		for _, name := range c.names {
			if flags.Lookup(name) != nil {
				return cli.BadValue(name, err)
			}
		}
	}
	return err
}

// usesOtherStore reports whether a directory is that of a filer which keeps its tree elsewhere.
func usesOtherStore(flags *pflag.FlagSet, dir string) bool {
	prefix := strings.TrimSuffix(dir, "dir")
	for _, server := range []string{"redis.server", "cassandra.server", "postgres"} {
		if f := flags.Lookup(prefix + server); f != nil && f.Value.String() != "" {
			return true
		}
	}
	return false
}

// checkDir refuses a path that is no directory that this process can write to, and can't become one.
func checkDir(path string) error {
	at := filepath.Clean(path)
	info, err := os.Stat(at)
	for errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) { // then what is above it decides
		above := filepath.Dir(at)
		if above == at {
			return err
		}
		at = above
		info, err = os.Stat(at)
	}
	if err == nil && !info.IsDir() {
		err = fmt.Errorf("%s is a file, not a directory", at)
	} else if err == nil {
		if err = unix.Faccessat(unix.AT_FDCWD, at, unix.W_OK|unix.X_OK, unix.AT_EACCESS); err != nil {
			err = fmt.Errorf("user %d can't write to %s: %w%s", os.Geteuid(), at, err, chownAdvice(path, err))
		} else if at == filepath.Clean(path) {
			err = checkOwner(path)
		}
	}
	if err != nil && at != filepath.Clean(path) {
		return fmt.Errorf("%s can't be created: %w", path, err)
	}
	return err
}

// checkOwner refuses another user's store in a directory that a whole group can write to, such as a volume of the image.
func checkOwner(dir string) error {
	if err := unix.Faccessat(unix.AT_FDCWD, filepath.Join(dir, storage.LockName), unix.W_OK, unix.AT_EACCESS); errors.Is(err, unix.EACCES) {
		return fmt.Errorf("user %d can't write to the files in %s: %w%s", os.Geteuid(), dir, err, chownAdvice(dir, err))
	}
	return nil
}

// chownAdvice returns the command that gives a directory to this process's user, or "" if the error has another cause. It names numbers,
// because the host of a container does not know the container's users.
func chownAdvice(path string, err error) string {
	if !errors.Is(err, fs.ErrPermission) {
		return ""
	}
	const onHost = " (for a container, on the host's directory, which docker volume inspect shows for a named volume)"
	if _, missing := os.Stat(path); missing != nil {
		return fmt.Sprintf(": run install -d -o %d -g %d %s%s", os.Geteuid(), os.Getegid(), cli.ForShell(path), onHost)
	}
	return fmt.Sprintf(": run chown -R %d:%d %s%s", os.Geteuid(), os.Getegid(), cli.ForShell(path), onHost)
}
