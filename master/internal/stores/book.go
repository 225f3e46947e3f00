package stores

import (
	"cmp"
	"context"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/shared"
)

const (
	fileName   = "stores.json"
	maxRecords = 128
	maxServers = 16 // addresses in one record
)

// A Book has the records of one master, whether that master leads or not.
type Book struct {
	node    *node.Node
	table   *shared.Table[string, wire.StoreRecord]
	samples *shared.Table[blob.VolumeID, sample]
}

// NewBook returns a Book that reads its file when it is first used.
func NewBook(n *node.Node) *Book {
	b := &Book{node: n, samples: newSamples(n)}
	b.table = shared.NewTable(n.Shared, shared.Kind[string, wire.StoreRecord]{
		File: fileName, Encode: shared.EncodeJSON[wire.StoreRecord], Decode: shared.DecodeJSON[wire.StoreRecord], Older: b.askOlder,
		PerPage: maxRecords, // a new leader must get all locks with one request
		Key:     func(r wire.StoreRecord) string { return r.ID },
		Merge: func(own, theirs wire.StoreRecord) (wire.StoreRecord, bool) {
			return theirs, theirs.Revision > own.Revision
		},
		// A forgotten record stays as long as it fits, so that a master that was away does not bring the store back.
		Surplus: func(all []wire.StoreRecord) []wire.StoreRecord {
			slices.SortFunc(all, func(x, y wire.StoreRecord) int { return cmp.Or(byWorth(x, y), cmp.Compare(x.ID, y.ID)) })
			return all[:max(len(all)-maxRecords, 0)]
		},
	})
	return b
}

// Exchange takes the newer records of a leader up to 0.7.0, and returns all records.
func (b *Book) Exchange(theirs wire.StoreRecords) wire.StoreRecords {
	b.table.Put(b.ofOwnCluster(theirs)...)
	_ = b.table.Save() // it has logged the failure
	return b.all()
}

func (b *Book) askOlder(ctx context.Context, master string, _ []wire.StoreRecord, _ bool) ([]wire.StoreRecord, error) {
	var theirs wire.StoreRecords
	err := b.node.Client.PostJSON(ctx, master, wire.PathStoreExchange, b.all(), &theirs)
	return b.ofOwnCluster(theirs), err
}

func (b *Book) ofOwnCluster(theirs wire.StoreRecords) []wire.StoreRecord {
	if id, err := clusterid.Parse(theirs.Cluster); err != nil || id.Compare(b.node.ClusterID()) == clusterid.Strange {
		return nil
	}
	return theirs.Records
}

// known returns the records that are not forgotten, by id.
func (b *Book) known() []wire.StoreRecord {
	return slices.DeleteFunc(b.all().Records, func(r wire.StoreRecord) bool { return r.Forgotten })
}

// put gives a record a new revision, and takes it into the table.
func (b *Book) put(r wire.StoreRecord) {
	last, _ := b.table.Get(r.ID)
	r.Revision = b.node.RevisionAfter(last.Revision)
	b.table.Put(r)
}

func (b *Book) all() wire.StoreRecords {
	records := b.table.All()
	slices.SortFunc(records, func(x, y wire.StoreRecord) int { return cmp.Compare(x.ID, y.ID) })
	return wire.StoreRecords{Cluster: b.node.ClusterID().String(), Records: records}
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
