package kv

import "context"

// Shared is an engine on a database server, which several processes use at once.
//
// Its ids follow the order of transactions only where one transaction sees the other, or where one is a Cost.Barrier.
type Shared interface {
	Engine
	// Locate returns a moment that has every Update which has returned. For a while, Next can go on from there in any process.
	Locate(ctx context.Context) (Point, error)
	// Next returns the commit after a position. If there is none yet, it returns that position without writes. Errors: ErrPosition.
	Next(ctx context.Context, after uint64) (Commit, error)
}

// A Plan names the rows that a transaction is likely to read, by calling Get. An engine can then fetch them in one round trip.
//
// Get returns a guess: nil, or the first HintBytes of a value that the row once had. Scan yields nothing. A plan has no other effect.
type Plan func(Reader)

// HintBytes is how much of a value a Plan sees.
const HintBytes = 32

// Prefetcher is a Reader or Txn for which each read is a round trip.
type Prefetcher interface {
	// Prefetch makes the next round trip fetch the rows of a plan, too.
	Prefetch(Plan)
}

// Peeker is a Txn that can conflict with others.
type Peeker interface {
	// Peek is Get for a row of counters whose values do not matter: concurrent additions are no conflict.
	Peek(t Table, key string) []byte
}
