package storage

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"path"

	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// identityName is the file in each directory that says whose it is. Files that are moved by hand leave it behind; a copy
// of the whole directory takes it along, which masters notice.
const identityName = ".weed.id"

// The versions of that file. The second one has the same fields. It keeps programs that know no shards away from the directory.
// The third version marks a disk of `weed server -disks`. It may lack the name, and may name a former server.
const identityVersion, identityVersionShards, identityVersionDisk = 1, 2, 3

// The fourth and the fifth version are the second and the third, for a directory that has had a column.
const identityVersionColumns, identityVersionDiskColumns = 4, 5

func (f identityFile) isDisk() bool {
	return f.Version == identityVersionDisk || f.Version == identityVersionDiskColumns
}

// ErrNewer says that a newer program wrote a file.
var ErrNewer = errors.New("was written by a newer version of this program: use that")

// Identity is what a server is known by, wherever it is.
type Identity struct {
	ID   string // drawn at random when the directories were first opened
	Name string // that masters and other servers know it by
	// Former is the name of the server that the directory belonged to before that server was split, "" for none.
	Former string
}

type identityFile struct {
	Version int    `json:"version"`
	ID      string `json:"id"`
	Name    string `json:"name"`
	Former  string `json:"former,omitempty"`
}

func (own Identity) file(version int) identityFile {
	return identityFile{version, own.ID, own.Name, own.Former}
}

// Identify returns the identity that the directories have: that of the first one that has any. The others get it, and if
// there is none, a new one of a name. What can't be written down is logged, and drawn anew by the next process. The
// error is ErrNewer, or says that a directory does not match Config.Disk.
func (s *Store) Identify(name string) (Identity, error) {
	kept := make([]Identity, len(s.dirs))
	var own Identity
	for i, d := range s.dirs {
		open := d.open.Load()
		if open == nil {
			continue
		}
		var err error
		if kept[i], err = s.readIdentity(open.fs, d.Path); err != nil {
			return Identity{}, err
		}
		if own.ID == "" {
			own = kept[i]
		}
	}
	if own.ID == "" {
		own = Identity{ID: rand.Text(), Name: name}
	}
	if own.Name == "" {
		own.Name = own.firstName(name)
	}
	for i, d := range s.dirs {
		if kept[i] == own {
			continue
		}
		if kept[i].ID != "" && kept[i].ID != own.ID {
			s.cfg.Logger.Warn("directory belonged to another server, and belongs to this one from now on", "directory", d.Path,
				"server", own.Name, "before", kept[i].Name)
		}
		s.writeIdentity(d, own)
	}
	return own, nil
}

// Rename gives the server another name.
func (s *Store) Rename(own Identity, name string) Identity {
	own.Name = name
	for _, d := range s.dirs {
		s.writeIdentity(d, own)
	}
	return own
}

// HoldShards has older programs refuse a directory, for good. It comes before the first shard or coded copy is written there.
func (s *Store) HoldShards(dir string, own Identity) error {
	for _, d := range s.dirs {
		if disk := d.writable(); disk != nil && path.Clean(d.Path) == path.Clean(dir) {
			return d.holdShards(disk, own)
		}
	}
	return fmt.Errorf("%w: directory %s can't be written", ErrReadOnly, dir)
}

func (d *directory) holdShards(disk vfs.FS, own Identity) error {
	d.keeping.Lock()
	defer d.keeping.Unlock()
	if identityVersionIn(disk, d.Path) >= identityVersionShards {
		return nil
	}
	return record.DiskError(saveIdentity(disk, d.Path, own.file(identityVersionShards)))
}

// holdColumns has releases up to 0.6.0 refuse a directory, for good. It comes before the first column is written there.
func (d *directory) holdColumns(disk vfs.FS) error {
	d.keeping.Lock()
	defer d.keeping.Unlock()
	var f identityFile
	switch ok, err := readJSON(disk, path.Join(d.Path, identityName), &f); {
	case !ok || f.Version >= identityVersionColumns: // without an identity, the version of `.meta` still protects each column
		return record.IgnoreCorrupt(err)
	case f.isDisk():
		f.Version = identityVersionDiskColumns
	default:
		f.Version = identityVersionColumns
	}
	return record.DiskError(saveIdentity(disk, d.Path, f))
}

// identityVersionIn returns the version that a directory has, or would get.
func identityVersionIn(disk vfs.FS, dir string) int {
	var f identityFile
	_, _ = readJSON(disk, path.Join(dir, identityName), &f) // readIdentity reports an error
	return max(f.Version, identityVersion)
}

func saveIdentity(disk vfs.FS, dir string, f identityFile) error {
	text, err := json.Marshal(f)
	if err != nil {
		return err
	}
	return vfs.Replace(disk, path.Join(dir, identityName), 0o640, append(text, '\n'))
}

func (s *Store) writeIdentity(d *directory, own Identity) {
	disk := d.writable()
	if disk == nil {
		return
	}
	if err := saveIdentity(disk, d.Path, own.file(s.cfg.identityVersion(disk, d.Path))); err != nil {
		s.cfg.Logger.Error("the identity of this server is not in its directory: keep its address until it is", "directory", d.Path,
			"error", record.DiskError(err))
	}
}

// identityVersion returns the version with which a store writes the identity of a directory.
func (c Config) identityVersion(disk vfs.FS, dir string) int {
	switch version := identityVersionIn(disk, dir); {
	case !c.Disk:
		return version
	case version >= identityVersionColumns:
		return identityVersionDiskColumns
	}
	return identityVersionDisk
}

// readIdentity returns what the file of a directory says. One that is missing or damaged says nothing.
func (s *Store) readIdentity(disk vfs.FS, dir string) (Identity, error) {
	own, isDisk, err := IdentityOf(disk, dir)
	switch {
	case errors.Is(err, ErrNewer):
		return Identity{}, err
	case err != nil:
		s.cfg.Logger.Error("the identity of a directory can't be read", "error", err)
	case isDisk && !s.cfg.Disk:
		return Identity{}, fmt.Errorf("the directory %s is a disk of weed server -disks: start it with -disks, not with -dir", dir)
	case !isDisk && s.cfg.Disk && own.ID != "":
		return Identity{}, fmt.Errorf("the directory %s belongs to a server with -dir, and was not converted: restart weed server -disks with it", dir)
	}
	return own, nil
}

// IdentityOf reads the identity of a directory, which is zero if there is none. isDisk says that MarkDisk has marked the directory.
// The error is ErrNewer, a *CorruptError, or the disk's.
func IdentityOf(fsys vfs.FS, dir string) (own Identity, isDisk bool, err error) {
	name := path.Join(dir, identityName)
	var f identityFile
	switch ok, err := readJSON(fsys, name, &f); {
	case !ok:
		return Identity{}, false, err
	case f.Version > identityVersionDiskColumns:
		return Identity{}, false, fmt.Errorf("%s %w", name, ErrNewer)
	case f.Version < identityVersion || f.ID == "" || f.Name == "" && !f.isDisk():
		return Identity{}, false, &CorruptError{Path: name, Offset: 0, Reason: "no identity of this version"}
	}
	return Identity{f.ID, f.Name, f.Former}, f.isDisk(), nil
}
