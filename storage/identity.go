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
const identityVersion, identityVersionShards = 1, 2

// ErrNewer says that a newer program wrote a file.
var ErrNewer = errors.New("was written by a newer version of this program: use that")

// Identity is what a server is known by, wherever it is.
type Identity struct {
	ID   string // drawn at random when the directories were first opened
	Name string // that masters and other servers know it by
}

type identityFile struct {
	Version int    `json:"version"`
	ID      string `json:"id"`
	Name    string `json:"name"`
}

// Identify returns the identity that the directories have: that of the first one that has any. The others get it, and if
// there is none, a new one of a name. What can't be written down is logged, and drawn anew by the next process. The
// error is ErrNewer.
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
	if identityVersionIn(disk, d.Path) == identityVersionShards {
		return nil
	}
	return record.DiskError(saveIdentity(disk, d.Path, identityFile{identityVersionShards, own.ID, own.Name}))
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
	return vfs.Replace(disk, path.Join(dir, identityName), 0o644, append(text, '\n'))
}

func (s *Store) writeIdentity(d *directory, own Identity) {
	disk := d.writable()
	if disk == nil {
		return
	}
	if err := saveIdentity(disk, d.Path, identityFile{identityVersionIn(disk, d.Path), own.ID, own.Name}); err != nil {
		s.cfg.Logger.Error("the identity of this server is not in its directory: keep its address until it is", "directory", d.Path,
			"error", record.DiskError(err))
	}
}

// readIdentity returns what the file of a directory says. One that is missing or damaged says nothing.
func (s *Store) readIdentity(disk vfs.FS, dir string) (Identity, error) {
	name := path.Join(dir, identityName)
	var f identityFile
	ok, err := readJSON(disk, name, &f)
	switch {
	case err == nil && !ok:
		return Identity{}, nil
	case err == nil && f.Version > identityVersionShards:
		return Identity{}, fmt.Errorf("%s %w", name, ErrNewer)
	case err == nil && (f.Version < identityVersion || f.ID == "" || f.Name == ""):
		err = &CorruptError{Path: name, Offset: 0, Reason: "no identity of this version"}
	}
	if err != nil {
		s.cfg.Logger.Error("the identity of a directory can't be read", "error", err)
		return Identity{}, nil
	}
	return Identity{f.ID, f.Name}, nil
}
