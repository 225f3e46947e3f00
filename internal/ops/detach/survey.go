package detach

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/internal/meta/group"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/meta/kv/raw"
	"weed/internal/meta/kvstore"
	"weed/master"
	"weed/raftstore"
	"weed/storage"
)

var (
	// ErrInUse says that a server runs on a directory.
	ErrInUse = errors.New("a server runs on this directory")
	// ErrNoData says that a directory has nothing of a store.
	ErrNoData = errors.New("the directory has no volumes, no state of a master, and no metadata")
)

// A Copy is the directories of one stopped machine. It keeps the directories of volumes locked until Close.
type Copy struct {
	all      []string // the directories that get a record
	volumes  []roster.Finding
	masters  []string
	metadata []string
	stores   []clusterid.Line // that the directories belong to, or were detached from
	records  []*Record
	locks    []io.Closer
}

// Add reads a directory of a server, with the directories "master" and "filer" in it, and changes nothing. Errors: ErrInUse, ErrNoData.
func (c *Copy) Add(dir string) error {
	if _, err := os.Stat(dir); err != nil {
		return err
	}
	found := false
	for _, path := range []string{dir, filepath.Join(dir, "master"), filepath.Join(dir, "filer")} {
		hasData, err := c.addOne(path)
		if errors.Is(err, storage.ErrInUse) || errors.Is(err, raftstore.ErrInUse) || errors.Is(err, boltkv.ErrInUse) {
			err = ErrInUse
		}
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		found = found || hasData
	}
	if !found {
		return fmt.Errorf("%s: %w", dir, ErrNoData)
	}
	return nil
}

func (c *Copy) addOne(dir string) (hasData bool, err error) {
	if dir, err = filepath.Abs(dir); err != nil || slices.Contains(c.all, dir) {
		return err == nil, err
	}
	for _, add := range []func(string) (bool, error){c.addVolumes, c.addMaster, c.addMetadata} {
		has, err := add(dir)
		if err != nil {
			return false, err
		}
		hasData = hasData || has
	}
	if !hasData {
		return false, nil
	}
	return true, c.AddRecordOnly(dir)
}

// AddRecordOnly adds a directory that needs only the record, such as that of a filer whose metadata is in a database.
func (c *Copy) AddRecordOnly(dir string) error {
	r, err := ReadRecord(dir)
	if err != nil && !errors.Is(err, errDamaged) { // a damaged record is replaced
		return err
	}
	if c.all = append(c.all, dir); r != nil {
		c.records = append(c.records, r)
		c.noteStores(r.Originals...)
	}
	return nil
}

func (c *Copy) noteStores(stores ...clusterid.Line) {
	for _, store := range stores {
		if store != 0 && !slices.Contains(c.stores, store) {
			c.stores = append(c.stores, store)
		}
	}
}

func (c *Copy) addVolumes(dir string) (bool, error) {
	f := roster.Look(vfs.OS, dir)
	if f.Err != nil || !f.Used && f.Store == 0 {
		return false, f.Err
	}
	lock, err := storage.LockDirectory(vfs.OS, dir)
	if err != nil {
		return false, err
	}
	c.locks, c.volumes = append(c.locks, lock), append(c.volumes, f)
	c.noteStores(f.Store)
	return true, nil
}

func (c *Copy) addMaster(dir string) (bool, error) {
	found, err := master.Inspect(dir)
	if errors.Is(err, raftstore.ErrNoState) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	store, _ := clusterid.ParseLine([]byte(found.Store)) // a cluster may have no id yet
	c.masters = append(c.masters, dir)
	c.noteStores(store, clusterid.LineOf(found.Cluster))
	return true, nil
}

func (c *Copy) addMetadata(dir string) (bool, error) {
	err := boltkv.Peek(dir, func(r kv.Reader) error {
		cluster, _ := kvstore.SettingIn(kv.Write{Table: kv.Settings, Key: raw.SettingCluster, Value: r.Get(kv.Settings, raw.SettingCluster)}, raw.SettingCluster)
		c.noteStores(clusterid.LineOf(cluster))
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) && !group.IsMember(dir) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	c.metadata = append(c.metadata, dir)
	return true, nil
}

// Directories returns the absolute paths of the directories that are to change.
func (c *Copy) Directories() []string { return c.all }

// DetachedAs returns the store that an earlier run has made of the directories, or 0.
func (c *Copy) DetachedAs() clusterid.Line {
	if i := slices.IndexFunc(c.records, func(r *Record) bool { return !r.Unfinished }); i >= 0 {
		return c.records[i].Store
	}
	return 0
}

// Close releases the directories.
func (c *Copy) Close() (err error) {
	for _, lock := range c.locks {
		err = errors.Join(err, lock.Close())
	}
	return err
}
