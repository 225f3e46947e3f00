// Package roster remembers which directories a server has.
//
// Each directory holds the file .weed.disk, with its own id and the list of all directories of its server. So any one directory
// knows which others belong here, in whatever order or under whatever paths they are given. Earlier releases ignore the file.
//
// The package tells a disk that is not mounted from a new disk, and finds the directory that holds the state of `weed server`.
package roster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk"
	"weed/internal/disk/vfs"
)

// FileName is the name of the file in each directory.
const FileName = ".weed.disk"

const (
	version      = 1
	identityName = ".weed.id"
	secretName   = "cluster.secret"
	maxFileBytes = 1 << 20
)

// StateNames are the files and directories that `weed server` keeps beside the volumes, in one of its directories.
var StateNames = []string{"master", "filer", secretName, "s3.credentials", "s3.first-key"}

// ErrNewer says that a newer release has written a file.
var ErrNewer = errors.New("was written by a newer version of this program: use that")

// File is the content of a directory's file.
type File struct {
	Version int    `json:"version"`
	ID      string `json:"id"`     // of this directory
	Server  string `json:"server"` // the id in .weed.id when this was written
	Roster
}

// Finding is what a look at a directory has found.
type Finding struct {
	Path    string         // absolute
	Err     error          // the directory can't be read; the fields below are unknown
	File    *File          // nil if there is none, or if it is from the time with another server
	Server  string         // the id in .weed.id
	Store   clusterid.Line // 0 if the directory is not pinned
	HasData bool           // it holds volumes or shards
	Used    bool           // a server has had the directory, or it holds volumes
	State   bool           // it holds one of StateNames
	Secret  bool           // among them the secret
	Mount   string         // the mount point of its file system, "" if that is not known
	Drives  string         // as disk.Mount.Drives names them
}

// Look reads a directory, and changes nothing. A directory that does not exist counts as empty.
func Look(fsys vfs.FS, dir string) Finding {
	mount := disk.MountOf(dir)
	f := Finding{Path: absolute(dir), Mount: mount.Point, Drives: mount.Drives()}
	entries, err := fsys.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.Err = err
		return f
	}
	for _, e := range entries {
		name := e.Name()
		f.Used = f.Used || name == identityName || path.Ext(name) == ".dat"
		f.HasData = f.HasData || slices.Contains([]string{".dat", ".idx", ".shard"}, path.Ext(name))
		f.State = f.State || slices.Contains(StateNames, name)
		f.Secret = f.Secret || name == secretName
	}
	var identity struct{ ID string }
	var file File
	identityErr, fileErr := read(fsys, path.Join(dir, identityName), &identity), read(fsys, path.Join(dir, FileName), &file)
	// A bad sector in one file is damage, and the server writes that file again. If both files fail, it is the disk that has failed.
	if err := errors.Join(identityErr, fileErr); identityErr != nil && fileErr != nil || err != nil && !errors.As(err, new(sectorError)) {
		f.Err = err
		return f
	}
	if file.Version > version {
		f.Err = fmt.Errorf("%s %w", path.Join(dir, FileName), ErrNewer)
	}
	var pinned Pinned
	_ = read(fsys, path.Join(dir, ClusterName), &pinned) // the server reports that file, and writes it again
	f.Store = pinned.Line()
	// An operator deletes .weed.id to make a copied directory a server of its own. The list of the original does not apply then.
	if f.Server = identity.ID; file.ID != "" && file.Server == f.Server {
		f.File = &file
	}
	return f
}

// sectorError is the error of a file that was opened, and can't be read.
type sectorError struct{ error }

func (e sectorError) Unwrap() error { return e.error }

// read decodes a file. A file that is missing or damaged says nothing: the other directories have the list too.
func read[T any](fsys vfs.FS, name string, into *T) error {
	f, err := fsys.OpenFile(name, os.O_RDONLY, 0)
	if disk.StateOf(err) != disk.OK {
		return err
	} else if err != nil {
		return nil
	}
	defer f.Close()
	text, err := io.ReadAll(io.NewSectionReader(f, 0, maxFileBytes))
	if vfs.IsUnreadable(err) {
		return sectorError{err}
	}
	var decoded T
	if err == nil && json.Unmarshal(text, &decoded) == nil {
		*into = decoded
	}
	return err
}

// Survey is Surveyor.Survey for a single look.
func Survey(fsys vfs.FS, dirs []string, patience time.Duration) []Finding {
	return new(Surveyor).Survey(fsys, dirs, patience)
}

// Surveyor looks at one list of directories repeatedly. At most one of its calls is stuck in each directory.
type Surveyor struct {
	stuck sync.Map // the ordinals of the directories with a look in flight
}

// Survey looks at directories concurrently. A directory that has not responded within patience has the error disk.ErrHung.
func (s *Surveyor) Survey(fsys vfs.FS, dirs []string, patience time.Duration) []Finding {
	type result struct {
		i int
		Finding
	}
	found, results := make([]Finding, len(dirs)), make(chan result, len(dirs))
	for i, dir := range dirs {
		found[i] = Finding{Path: absolute(dir), Err: disk.ErrHung}
		if _, stuck := s.stuck.LoadOrStore(i, nil); stuck {
			results <- result{i, found[i]}
			continue
		}
		go func() {
			f := Look(fsys, dir)
			s.stuck.Delete(i)
			results <- result{i, f}
		}()
	}
	late := time.NewTimer(patience)
	defer late.Stop()
	for range dirs {
		select {
		case r := <-results:
			found[r.i] = r.Finding
		case <-late.C:
			return found
		}
	}
	return found
}

func absolute(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		return abs
	}
	return dir
}

// Within reports whether name is dir, or is stored below it.
func Within(name, dir string) bool {
	name, dir = absolute(name), absolute(dir)
	return name == dir || strings.HasPrefix(name, strings.TrimSuffix(dir, "/")+"/")
}
