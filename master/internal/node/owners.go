package node

import (
	"cmp"
	"slices"

	"weed/master/internal/shared"
	"weed/master/state"
)

// maxUnrecorded bounds the owners of names that have no record. A master may learn an owner before it applies the record.
const maxUnrecorded = 1024

// Owners says which directories own the name of a volume server. The records say that only for servers that have moved.
// An entry may be missing or stale, so package registry also judges a server by its copies.
type Owners struct {
	*shared.Table[state.ServerID, owner]
	node *Node
}

type owner struct {
	Name     state.ServerID `json:"name"`
	Identity string         `json:"identity"` // the id in .weed.id
	Revision int64          `json:"revision"`
}

func newOwners(n *Node) Owners {
	return Owners{node: n, Table: shared.NewTable(n.Shared, shared.Kind[state.ServerID, owner]{
		File: "owners.json", Encode: shared.EncodeJSON[owner], Decode: shared.DecodeJSON[owner], PerPage: 512,
		Key:   func(o owner) state.ServerID { return o.Name },
		Merge: func(own, theirs owner) (owner, bool) { return theirs, byRevision(theirs, own) > 0 },
		Surplus: func(all []owner) []owner {
			unrecorded := slices.DeleteFunc(all, func(o owner) bool {
				_, recorded := n.Machine.Server(o.Name)
				return recorded
			})
			slices.SortFunc(unrecorded, byRevision)
			return unrecorded[:max(len(unrecorded)-maxUnrecorded, 0)]
		},
	})}
}

func byRevision(a, b owner) int {
	return cmp.Or(cmp.Compare(a.Revision, b.Revision), cmp.Compare(a.Identity, b.Identity), cmp.Compare(a.Name, b.Name))
}

// Of returns the owner of a name, or "" if none is known.
func (o *Owners) Of(name state.ServerID) string {
	known, _ := o.Get(name)
	return known.Identity
}

// Set notes the owner that the leader has decided on. It does not wait for the disk.
func (o *Owners) Set(name state.ServerID, identity string) {
	if known, _ := o.Get(name); known.Identity != identity {
		o.Put(owner{name, identity, o.node.RevisionAfter(known.Revision)})
	}
}
