package lanes

import (
	"crypto/md5" //nolint:gosec // ETags and Content-MD5 (RFC 1864), not signatures
	"crypto/sha256"
	"hash"
)

const (
	blockBytes = 64 // of both algorithms
	maxLanes   = 8
	maxWords   = sha256.Size / 4
)

// state has each word of the digests in all lanes.
type state [maxWords][maxLanes]uint32

// An Algorithm is a hash, and what this processor can do for it.
type Algorithm struct {
	new        func() hash.Hash
	lanes      int // streams at once
	minStreams int // fewer are quicker one by one
	// blocks adds n bytes, a multiple of blockBytes and not 0, to the digest in each lane.
	blocks func(s *state, from *[maxLanes]*byte, n int)
}

// The algorithms. The file for a processor gives them more lanes.
var (
	MD5    = &Algorithm{new: md5.New, lanes: 1}
	SHA256 = &Algorithm{new: sha256.New, lanes: 1}
)

// HasLanes reports whether several streams cost less together than one by one.
func (a *Algorithm) HasLanes() bool { return a.lanes > 1 }
