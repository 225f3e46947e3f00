package node

import (
	"weed/master/internal/shared"
	"weed/master/state"
)

// A DrainOrder is a command that changes the drain marks of several servers. Each mark is a record of its own, so the masters keep the
// order until all marks are recorded.
type DrainOrder struct {
	Servers  []state.ServerID `json:"servers"` // none once the order is complete
	On       bool             `json:"on"`
	Revision int64            `json:"revision"`
}

func newLastDrain(n *Node) *shared.Table[int, DrainOrder] {
	return shared.NewTable(n.Shared, shared.Kind[int, DrainOrder]{
		File: "drain.json", Encode: shared.EncodeJSON[DrainOrder], Decode: shared.DecodeJSON[DrainOrder],
		Merge: func(own, theirs DrainOrder) (DrainOrder, bool) { return theirs, theirs.Revision > own.Revision },
	})
}
