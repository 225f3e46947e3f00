package node

import (
	"errors"

	"weed/internal/wire"
	"weed/master/internal/shared"
)

// ErrRestoring refuses a client until a restore has ended.
var ErrRestoring = errors.New("a restore from a backup is not finished: try again later (weed status says more)")

// A RestoreMark says whether a restore of volumes is unfinished. A metadata store has its own mark, but a store of raw blobs has no metadata.
type RestoreMark struct {
	*shared.Table[int, restoreMark]
	node *Node
}

type restoreMark struct {
	wire.RestoreMark
	Revision int64 `json:"revision"`
}

func newRestoreMark(n *Node) RestoreMark {
	return RestoreMark{node: n, Table: shared.NewTable(n.Shared, shared.Kind[int, restoreMark]{
		File: "restore.json", Encode: shared.EncodeJSON[restoreMark], Decode: shared.DecodeJSON[restoreMark],
		Merge: func(own, theirs restoreMark) (restoreMark, bool) { return theirs, theirs.Revision > own.Revision },
	})}
}

// IsUnfinished reports whether a restore has begun, and has neither ended nor been abandoned.
func (m *RestoreMark) IsUnfinished() bool {
	last, _ := m.Get(0)
	return last.Unfinished
}

// Note takes the word of weed restore. The error is the disk's.
func (m *RestoreMark) Note(mark wire.RestoreMark) error {
	last, _ := m.Get(0)
	m.Put(restoreMark{mark, m.node.RevisionAfter(last.Revision)})
	return m.Save()
}
