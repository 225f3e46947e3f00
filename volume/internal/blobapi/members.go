package blobapi

import (
	"bytes"
	"errors"
	"io"
	"sync"
)

// A gzip stream may have several members, each with a head of its own (cat a.gz b.gz; RFC 1952 section 2.2):
//
//	1f 8b 08 | flags | time, 4 bytes | what the compressor did | operating system
const memberHeadBytes = 10

// ownHead is the gzip header that compress writes. Its output has one member.
var ownHead = []byte{0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 4, 255}

// membersBuffers are the buffers of findMembers.
var membersBuffers = sync.Pool{New: func() any { b := make([]byte, 64<<10); return &b }}

// findMembers sets c.several if the needle holds a gzip stream that seems to have several members. Compressed data looks like a member's
// header once in 100 GB. Such content is still sent correctly.
func (c *content) findMembers() error {
	if c.blob == nil {
		data := c.needle.Data
		c.several = !bytes.HasPrefix(data, ownHead) && hasMemberHead(data[min(len(data), memberHeadBytes):])
		return nil
	}
	buffer := membersBuffers.Get().(*[]byte)
	defer membersBuffers.Put(buffer)
	b, source := *buffer, c.stored()
	kept := 0 // bytes carried over from the last read, because a header may span two reads
	for first := true; ; first = false {
		n, err := io.ReadFull(source, b[kept:])
		n += kept
		from := 0
		if first {
			if bytes.HasPrefix(b[:n], ownHead) {
				return nil
			}
			from = min(n, memberHeadBytes)
		}
		if c.several = hasMemberHead(b[from:n]); c.several || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		}
		if err != nil {
			return err
		}
		kept = copy(b, b[n-memberHeadBytes+1:n])
	}
}

// hasMemberHead reports whether a member may begin in b.
func hasMemberHead(b []byte) bool {
	for {
		i := bytes.Index(b, ownHead[:3])
		if i < 0 || len(b)-i < memberHeadBytes {
			return false
		}
		flags, did, system := b[i+3], b[i+8], b[i+9]
		if flags < 0x20 && (did == 0 || did == 2 || did == 4) && (system <= 13 || system == 255) {
			return true
		}
		b = b[i+3:]
	}
}
