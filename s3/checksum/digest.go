package checksum

import "hash"

// A Set is some algorithms.
type Set uint16

// SetOf returns the set of these algorithms; 0 adds nothing.
func SetOf(list ...Algorithm) (s Set) {
	for _, a := range list {
		if a != 0 {
			s |= 1 << a
		}
	}
	return s
}

// Has reports whether a is in the set.
func (s Set) Has(a Algorithm) bool { return s&(1<<a) != 0 }

// A Digest computes the checksums of one stream. It hashes on the caller's goroutine, while the bytes are in the processor's cache.
// The slowest hash of an upload, the MD5 for its ETag, is the filer's job.
type Digest struct{ hashes [end]hash.Hash }

// NewDigest returns a Digest for the algorithms of set.
func NewDigest(set Set) *Digest {
	d := &Digest{}
	for a := range All {
		if set.Has(a) {
			d.hashes[a] = a.New()
		}
	}
	return d
}

// Write takes more of the stream. It never fails.
func (d *Digest) Write(p []byte) (int, error) {
	for _, h := range d.hashes {
		if h != nil {
			h.Write(p)
		}
	}
	return len(p), nil
}

// Sum returns the checksum of an algorithm of its set, or nil for another.
func (d *Digest) Sum(a Algorithm) []byte {
	if d.hashes[a] == nil {
		return nil
	}
	return d.hashes[a].Sum(nil)
}
