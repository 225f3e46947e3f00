package store

import "context"

// Spread is how many data centers, racks and servers have a copy.
type Spread struct{ DataCenters, Racks, Servers int }

// SpreadStore is a ContentStore that keeps its records on several servers. Without this method a ContentStore has one copy.
type SpreadStore interface {
	ContentStore
	// Spread counts the copies that take changes now.
	Spread() Spread
}

// SharedReads is a store through which the filers and gateways that share it keep each other from deleting chunks that are being read.
type SharedReads interface {
	// ShareReads sets the function that says which of some chunks this process is reading.
	ShareReads(reading func(fids []string) []string)
	// BeingRead returns the chunks among fids that any process is reading. Errors: ErrUnavailable.
	BeingRead(ctx context.Context, fids []string) ([]string, error)
}

// Degradable is a store with several copies, which keeps working when some of them fail.
type Degradable interface {
	// Degraded says which copies are not sound, and why. It returns "" while all are.
	Degraded() string
}

// Wrapper is a store that passes its calls to another store. It has that store's optional interfaces, such as SharedReads, unless it implements
// them itself. A struct that embeds the interface Store is a wrapper even without this method.
type Wrapper interface {
	// Unwrap returns the other store, or nil to hide its optional interfaces.
	Unwrap() Store
}
