package store

// Replicated is a store that knows on how many machines it keeps its records. Without this method, an embedded store has one copy,
// and the number of an external database is unknown.
type Replicated interface {
	// Copies returns the number of machines that keep every name.
	Copies() int
}
