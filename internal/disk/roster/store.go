package roster

import (
	"cmp"
	"fmt"

	"weed/internal/cluster/clusterid"
)

// ClusterName is the file in which a directory records its store and its masters. ClusterVersion is its layout.
const (
	ClusterName    = ".weed.cluster"
	ClusterVersion = 1
)

// Pinned is the part of that file which says whose data the directory has.
type Pinned struct {
	Version int            `json:"version"`
	Cluster string         `json:"cluster"`
	Store   clusterid.Line `json:"store,omitempty"` // releases up to 0.7.0 write none
}

// NoAddress is the last address in the file of a directory that was detached from its original.
const NoAddress = "-"

// Line returns the store of the directory, or 0 if it has none.
func (p Pinned) Line() clusterid.Line { return cmp.Or(p.Store, clusterid.LineOf(p.Cluster)) }

// CheckStore refuses a directory that a server with this id must not open, because its volumes have the same ids as other volumes of the store.
// A directory of the same server may have an outdated pin.
func (f Finding) CheckStore(server string, store clusterid.Line) error {
	if !f.Store.Differs(store) || f.Server != "" && f.Server == server {
		return nil
	}
	return fmt.Errorf("the directory %s belongs to the store %s, and other directories of this server to the store %s: "+
		"give only the directories of one store", f.Path, f.Store, store)
}

// CheckOneStore refuses directories of several stores, unless none has data. Only the operator knows which store is meant.
func CheckOneStore(found []Finding) error {
	for _, own := range found {
		for _, other := range found {
			if err := other.CheckStore(own.Server, own.Store); err != nil && own.HasData {
				return err
			}
		}
	}
	return nil
}
