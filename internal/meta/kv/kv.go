// Package kv is the ordered, transactional key-value interface below the names of files and objects.
//
// Package kvstore has the rules of the directory tree, reservations, garbage and buckets. An Engine only keeps rows. Each engine
// has a package below this one, and passes kvtest. Engines return the errors of package store.
package kv

import (
	"context"
	"encoding/binary"
	"iter"
	"strconv"
)

// Table names a set of rows, which are in byte order of their keys. The numbers are stored.
type Table byte

// The tables. kvstore/FORMAT.md describes their rows.
const (
	Tree Table = iota
	RemovedDirs
	Drops
	Claims
	Used
	Settings
	Buckets
	Rows
	Bodies
	RemovedRows
	Tables = iota // their number
)

// FormatKey is the row of Settings that holds the store's format, if that is not the first. An engine that older releases can use locks them
// out no later than it commits this row, and admits them again when the row is deleted. Delete it only if no other row needs the format.
const FormatKey = "format"

// AllowsStripes reports whether the row FormatKey has a format that releases up to 0.6.0 don't know. The row is a version of 8 bytes, and the number.
func AllowsStripes(row []byte) bool {
	n, _ := strconv.Atoi(string(row[min(len(row), 8):]))
	return n >= StripesFormat
}

// StripesFormat is the first format with stripes.
const StripesFormat = 4

var tableNames = [Tables]string{"tree", "removed", "drops", "claims", "used", "settings", "s3.buckets", "s3.rows", "s3.bodies", "s3.removed"}

// String returns the name under which the table is stored.
func (t Table) String() string { return tableNames[t] }

// IsQueue reports whether rows are mostly deleted from the start of the table. Their keys have 8 bytes.
func (t Table) IsQueue() bool { return t == RemovedDirs || t == Drops || t == RemovedRows }

// Reader reads one snapshot. Values are valid until the transaction ends, and must not be changed.
//
// After a failed read the Reader finds nothing, and the transaction returns that failure in place of the function's result.
type Reader interface {
	// Get returns the value of a key, or nil if there is no such row. An empty value is not nil.
	Get(t Table, key string) []byte
	// Scan yields the rows with from <= key < to, in order. An empty to means no limit. The table must not change during the loop.
	Scan(t Table, from, to string) iter.Seq2[string, []byte]
}

// Txn reads and writes. It sees its own writes.
type Txn interface {
	Reader
	// Put sets a row. The key is not empty, and the engine owns the value from now on.
	Put(t Table, key string, value []byte)
	// Delete removes a row, if it exists.
	Delete(t Table, key string)
	// Add adds to the counters of a row (see Sum). It does not count as a read, so concurrent additions need not conflict.
	Add(t Table, key string, deltas ...int64)
	// NextID returns a number above 1 and above that of every earlier transaction.
	NextID() uint64
	// SkipIDs makes NextID return numbers above last from now on. The transaction must also write a row.
	SkipIDs(last uint64)
}

// Cost tells an engine about a transaction before it runs.
type Cost struct {
	Bytes int  // that it writes, roughly
	Grows bool // it needs space, and is refused on a full disk. Other transactions free space or lead to that
	// Barrier makes every transaction that commits later use higher ids. A Local engine does that anyway.
	Barrier bool
	Plan    Plan // of a short transaction; may be nil
}

// Engine keeps tables. All methods may be called concurrently.
type Engine interface {
	// View calls read with a snapshot that has every Update which has returned, and only durable ones.
	View(ctx context.Context, read func(Reader) error) error
	// Update runs write as a serializable transaction, and returns when the transaction is durable. If write fails, nothing changes.
	// The engine may call write more than once, and after ctx has ended. So write must not use memory that its caller reuses.
	Update(ctx context.Context, cost Cost, write func(Txn) error) error
	// Damage returns the first damage that the engine has found in its own data, or nil. A damaged engine refuses updates.
	Damage() error
	// Close waits for running transactions. Later calls fail with store.ErrClosed.
	Close() error
}

// Local is an engine with a single writer, in this process. Every engine is either Local or Shared.
type Local interface {
	Engine
	// Snapshot passes all rows of one moment to visit, by table and key, and returns that moment. A value is valid during the call.
	// The engine can't reuse space meanwhile, and may stall updates in the end: visit should not wait for a slow network.
	Snapshot(ctx context.Context, visit func(Write) error) (Point, error)
	// Latest returns the moment after the last commit. No View has seen a later one.
	Latest() Point
	// Changes returns the next commits after a position, in order and without gaps. It waits for the first one. Errors: ErrPosition.
	Changes(ctx context.Context, after uint64) ([]Commit, error)
}

// Point is a moment in the history of an engine.
type Point struct {
	Position uint64 // the number of commits so far
	LastID   uint64 // no higher id is in use
}

// Write is the new state of a row.
type Write struct {
	Table Table
	Key   string
	Value []byte // nil if the row is deleted
}

// Commit is the result of one or more transactions that became durable together.
type Commit struct {
	Point          // after the commit
	Writes []Write // by table and key, one for each row
}

// Counter returns counter i of a row. Counters are big-endian numbers of 8 bytes, and a missing one is 0.
func Counter(value []byte, i int) int64 {
	if len(value) < 8*(i+1) {
		return 0
	}
	return int64(binary.BigEndian.Uint64(value[8*i:]))
}

// Sum returns a row of counters after an addition.
func Sum(value []byte, deltas []int64) []byte {
	sum := make([]byte, 0, 8*len(deltas))
	for i, delta := range deltas {
		sum = binary.BigEndian.AppendUint64(sum, uint64(Counter(value, i)+delta))
	}
	return append(sum, value[min(len(sum), len(value)):]...)
}
