package stores

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk/vfs"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/node"
)

const (
	fileName   = "stores.json"
	maxRecords = 128
	maxServers = 16 // addresses in one record
)

// A Book has the records of one master, whether that master leads or not.
type Book struct {
	node *node.Node

	mu      sync.Mutex
	records map[string]wire.StoreRecord // by id; nil until the file was read
	unsaved bool
}

// NewBook returns a Book that reads its file when it is first used.
func NewBook(n *node.Node) *Book { return &Book{node: n} }

// Exchange takes the newer records of another master, and returns all records.
func (b *Book) Exchange(theirs wire.StoreRecords) wire.StoreRecords {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.node.ClusterID().IsZero() { // this master has not caught up, and can't tell whose records its file has
		return wire.StoreRecords{}
	}
	b.load()
	b.merge(theirs)
	b.save()
	return b.all()
}

// known returns the records that are not forgotten, by id.
func (b *Book) known() []wire.StoreRecord {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.load()
	return slices.DeleteFunc(b.all().Records, func(r wire.StoreRecord) bool { return r.Forgotten })
}

// put writes a record with a new revision.
func (b *Book) put(r wire.StoreRecord) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.load()
	r.Revision = max(b.records[r.ID].Revision+1, b.node.Now().UnixMilli())
	b.merge(wire.StoreRecords{Cluster: b.node.ClusterID().String(), Records: []wire.StoreRecord{r}})
	b.save()
}

func (b *Book) all() wire.StoreRecords {
	records := slices.SortedFunc(maps.Values(b.records), func(x, y wire.StoreRecord) int { return cmp.Compare(x.ID, y.ID) })
	return wire.StoreRecords{Cluster: b.node.ClusterID().String(), Records: records}
}

// merge takes the newer records. A recovered cluster keeps the records of the cluster that it came from.
func (b *Book) merge(theirs wire.StoreRecords) {
	if id, err := clusterid.Parse(theirs.Cluster); err != nil || id.Compare(b.node.ClusterID()) == clusterid.Strange {
		return
	}
	for _, r := range theirs.Records {
		if r.Revision > b.records[r.ID].Revision {
			b.records[r.ID], b.unsaved = r, true
		}
	}
	// A forgotten record stays as long as it fits, so that a master that was away does not bring the store back.
	for len(b.records) > maxRecords {
		delete(b.records, slices.MinFunc(b.all().Records, byWorth).ID)
	}
}

// byWorth puts forgotten records first, then records without locks, and then old records.
func byWorth(x, y wire.StoreRecord) int {
	switch {
	case x.Forgotten == y.Forgotten:
		return cmp.Or(cmp.Compare(min(len(x.Locks), 1), min(len(y.Locks), 1)), cmp.Compare(x.Revision, y.Revision))
	case x.Forgotten:
		return -1
	}
	return 1
}

func (b *Book) path() string { return filepath.Join(b.node.Cfg.MetaDir, fileName) }

func (b *Book) load() {
	if b.records != nil {
		return
	}
	b.records = map[string]wire.StoreRecord{}
	var kept wire.StoreRecords
	content, err := os.ReadFile(b.path())
	if err == nil {
		err = json.Unmarshal(content, &kept)
	}
	if err == nil {
		b.merge(kept)
	} else if !errors.Is(err, fs.ErrNotExist) {
		b.node.Log.Warn("the list of metadata stores can't be read: it is rebuilt from the other masters and the running filers", "file", b.path(), "error", err)
	}
	b.unsaved = false
}

var notSaved = outage.Kind{Began: "the list of metadata stores can't be written: after a restart a lost store may go unnoticed",
	Over: "the list of metadata stores is written again"}

// save writes the file if a record has changed. After a failure, the next exchange tries again.
func (b *Book) save() {
	if !b.unsaved {
		return
	}
	err := b.write()
	b.node.Troubles.Note(&notSaved, nil, err)
	b.unsaved = err != nil
}

func (b *Book) write() error {
	content, err := json.Marshal(b.all())
	if err != nil {
		return err
	}
	return vfs.Replace(vfs.OS, b.path(), 0o600, append(content, '\n'))
}
