package blobapi

import (
	"sync"

	"weed/internal/blob"
	"weed/replica"
)

// A large blob is read twice: for its checksum, and to be sent. A copy has the page cache for that, but shards would cross the network
// twice. So a blob in shards is read into memory once, if it is wanted whole and a buffer is free.

// CodedBufferBytes holds the record of a chunk of the default size.
const CodedBufferBytes = 4<<20 + 64<<10

var codedBuffers = sync.Pool{New: func() any { return new([CodedBufferBytes]byte) }}

// findCoded reads a whole blob of a coded copy into a buffer, which r holds. It returns false if the blob has to be opened instead.
func (s *Handler) findCoded(r *reader, v *replica.Volume, p *blob.Path) (c content, done bool, err error) {
	if _, coded := v.Coding(); !coded {
		return c, false, nil
	}
	r.dropHeld()
	if size, _ := v.SizeOf(p.Key); size <= CopyLimitBytes || size > CodedBufferBytes-1<<10 || !s.cfg.CodedBuffers.TryAcquire(1) {
		return c, false, nil
	}
	buf := codedBuffers.Get().(*[CodedBufferBytes]byte)
	r.held = &heldData{release: func() {
		codedBuffers.Put(buf)
		s.cfg.CodedBuffers.Release(1)
	}}
	// What is made of compressed data or of a manifest would need a copy that outlives the buffer. Such a blob is read again. That is
	// cheaper than two more seeks to look at every blob first.
	r.needle, _, err = v.Get(p.Key, p.Cookie, buf[:])
	if err == nil && !r.needle.Gzipped && !r.needle.Manifest {
		return content{needle: &r.needle, size: int64(len(r.needle.Data)), held: r.held}, true, nil
	}
	r.dropHeld()
	return c, err != nil, err
}

// dropHeld releases the buffer of findCoded, unless a response has taken it.
func (r *reader) dropHeld() {
	if r.held != nil && !r.held.passed {
		r.held.release()
	}
	r.held = nil
}
