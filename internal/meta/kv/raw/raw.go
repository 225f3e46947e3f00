// Package raw is the protocol by which a backup reads the rows of a metadata store, and a restore writes them. It bypasses the rules of the store.
//
// Every request may be repeated. A request that can't succeed any more fails with store.ErrConflict.
package raw

import (
	"context"
	"time"

	"weed/internal/meta/kv"
)

// Op is the kind of a request. The numbers are part of the protocol.
type Op uint8

// The operations, with the fields that they use.
const (
	// Locate returns the store's latest Point.
	Locate Op = 1 + iota
	// ReadRows returns the next Rows from Table and From on, through all tables; none at the end. Each response is of another moment.
	ReadRows
	// ReadChanges returns the Rows that whole commits after the position After have written, in order, and the Point after them. It does not wait.
	ReadChanges
	// TakeLease keeps all chunks that are in use now or later from being deleted. The lease has a Name, and lasts at least For.
	TakeLease
	// RenewLease extends a lease. Its success proves that the lease has never lapsed.
	RenewLease
	// EndLease gives a lease up.
	EndLease
	// AskHeld returns Held.
	AskHeld
	// Load writes Rows and Settings for the restore called Name, and makes new ids higher than LastID. The first Load needs an empty store,
	// and resets its format, so the store gets the format that is among the Rows.
	Load
	// EndLoad refuses further loads.
	EndLoad
	// ResetFormat gives an empty store the first format.
	ResetFormat
)

// Request is one operation.
type Request struct {
	Op    Op
	Store string // the id of the store that is meant; "" for any

	Table kv.Table
	From  string
	After uint64

	Name string
	For  time.Duration

	Rows     []byte // see AppendRow
	Settings map[string]string
	LastID   uint64
}

// Response is the result of a Request.
type Response struct {
	Store string
	Point kv.Point
	Rows  []byte
	// Held is the ID of the first pending deletion that must wait for a lease, as must all later ones. It is "" if there is no lease.
	Held string
}

// Store is a metadata store on the key-value layer.
type Store interface {
	Raw(ctx context.Context, r Request) (Response, error)
}

// Settings that a restore treats differently from other rows.
const (
	// SettingID is the store's identity at the masters. Every chunk carries it.
	SettingID = "namespace"
	// SettingCluster is the id of the cluster that used the store last.
	SettingCluster = "cluster"
)

// SettingLost holds, in decimal, how many files and objects the last check has found without their chunks. No volume server knows of that
// loss, so the metadata store remembers it. Earlier releases ignore the setting.
const SettingLost = "lost"

// SettingUnchecked has a mark while the metadata may name chunks whose loss no master knows of. A complete check sets it to "0".
const SettingUnchecked = "unchecked"

// The marks of SettingUnchecked.
const (
	UncheckedKeys    = "1" // chunks may be missing
	UncheckedCookies = "2" // besides, the blobs of another store may have their keys, which no index can tell
)

// SettingLife is a random text that each restore replaces. Links with other sites remember it, and rest when it has changed.
const SettingLife = "life"
