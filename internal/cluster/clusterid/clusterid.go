// Package clusterid holds the identity of a cluster of masters, which volume servers remember. A cluster that was made
// anew of one surviving master is of a later generation of the same line, and supersedes the one before.
//
//	id := clusterid.New()           // of a new cluster
//	next := id.Next()               // of what was made of its survivor
//	next.Compare(id)                // Supersedes
package clusterid

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
)

// ID is 8 random bytes that stay with the line, the generation as a big-endian u32, and 4 random bytes that tell two
// clusters of one generation apart, both made of survivors of the same one. The zero value is no id.
type ID [16]byte

// ErrMalformed says that a text is no id.
var ErrMalformed = errors.New("malformed cluster id")

// New returns the id of a new cluster, of generation 0.
func New() (id ID) {
	_, _ = rand.Read(id[:]) // never fails
	binary.BigEndian.PutUint32(id[8:], 0)
	return id
}

// Next returns a new id that supersedes this one. That of no id is the first generation after clusters without one.
func (id ID) Next() ID {
	next := New()
	if !id.IsZero() {
		copy(next[:8], id[:8])
	}
	binary.BigEndian.PutUint32(next[8:], id.Generation()+1)
	return next
}

// IsZero reports whether this is no id.
func (id ID) IsZero() bool { return id == ID{} }

// Generation returns how often the cluster was made anew of a survivor.
func (id ID) Generation() uint32 { return binary.BigEndian.Uint32(id[8:]) }

// Relation is how one cluster stands to another.
type Relation int

// Relations. Rival clusters were made of survivors of the same one, of which only one should have been; Strange ones have
// nothing to do with each other.
const (
	Same Relation = iota
	Supersedes
	Superseded
	Rival
	Strange
)

// Compare returns how the cluster stands to another one.
func (id ID) Compare(other ID) Relation {
	switch a, b := id.Generation(), other.Generation(); {
	case id == other:
		return Same
	case [8]byte(id[:8]) != [8]byte(other[:8]):
		return Strange
	case a > b:
		return Supersedes
	case a < b:
		return Superseded
	}
	return Rival
}

// String returns the id as 32 hex digits, "" for none.
func (id ID) String() string {
	if id.IsZero() {
		return ""
	}
	return hex.EncodeToString(id[:])
}

// Parse reads what String returns. The error is ErrMalformed.
func Parse(text string) (id ID, err error) {
	if text == "" {
		return id, nil
	}
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != len(id) || ID(b).IsZero() {
		return id, ErrMalformed
	}
	return ID(b), nil
}

// Unrelated reports whether two texts are the ids of Strange clusters. A server that names no id may belong to any cluster.
func Unrelated(a, b string) bool {
	one, _ := Parse(a)
	other, _ := Parse(b)
	return !one.IsZero() && !other.IsZero() && one.Compare(other) == Strange
}
