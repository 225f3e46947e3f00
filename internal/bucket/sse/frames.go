package sse

import (
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
)

// FrameBytes is the length of the content of a frame. Only the last frame of a stream may be shorter.
const FrameBytes = 64 << 10

const storedFrameBytes = FrameBytes + tagBytes

// Stream describes bytes that were encrypted in one go: an object that came as a whole, or one part.
//
//	frame 0: ciphertext, tag | frame 1: ciphertext, tag | …      AES-256-GCM; the nonce is the number of the frame
type Stream struct {
	Size int64 // of the plain bytes
	Salt [SaltBytes]byte
}

// StoredSize returns the length of a stream of size plain bytes.
func StoredSize(size int64) int64 { return size + (size+FrameBytes-1)/FrameBytes*tagBytes }

type frame [storedFrameBytes]byte

var frames = sync.Pool{New: func() any { return new(frame) }}

type nonce [nonceBytes]byte

func (n *nonce) of(frame int64) []byte {
	binary.BigEndian.PutUint64(n[nonceBytes-8:], uint64(frame))
	return n[:]
}

// An Encrypter reads a content, and yields a stream.
type Encrypter struct {
	src    io.Reader
	aead   cipher.AEAD
	watch  func(plain []byte)
	stream Stream
	nonce  nonce
	buf    *frame // nil before the first Read, so that an upload that waits holds no memory
	ready  []byte
	err    error // of src
}

// Encrypt begins a new stream. The key must be unlocked. watch sees the content of each frame before it is encrypted in place.
func (k *Key) Encrypt(src io.Reader, watch func(plain []byte)) *Encrypter {
	e := &Encrypter{src: src, watch: watch}
	_, _ = rand.Read(e.stream.Salt[:]) // never fails
	e.aead = k.content.aead("stream", e.stream.Salt[:])
	return e
}

// Read implements io.Reader. It passes on the errors of the content as they are.
func (e *Encrypter) Read(p []byte) (int, error) {
	for len(e.ready) == 0 {
		if e.err != nil {
			return 0, e.err
		}
		e.fill()
	}
	n := copy(p, e.ready)
	e.ready = e.ready[n:]
	return n, nil
}

// fill does not use io.ReadFull, which could not tell a short last frame from a content that was cut off.
func (e *Encrypter) fill() {
	if e.buf == nil {
		e.buf = frames.Get().(*frame)
	}
	filled := 0
	for filled < FrameBytes && e.err == nil {
		var n int
		n, e.err = e.src.Read(e.buf[filled:FrameBytes])
		filled += n
	}
	if filled == 0 || e.err != nil && e.err != io.EOF {
		return
	}
	e.watch(e.buf[:filled])
	e.ready = e.aead.Seal(e.buf[:0], e.nonce.of(e.stream.Size/FrameBytes), e.buf[:filled], nil)
	e.stream.Size += int64(filled)
}

// Finish frees the buffer, and describes the frames so far.
func (e *Encrypter) Finish() Stream {
	if e.buf != nil {
		frames.Put(e.buf)
	}
	e.buf, e.ready, e.err = nil, nil, io.ErrClosedPipe
	return e.stream
}

// locate returns the stream with the plain byte at offset, the byte's offset in that stream, and the stored offset of its frame.
func locate(streams []Stream, offset int64) (index int, within, stored int64) {
	for offset >= streams[index].Size {
		offset, stored, index = offset-streams[index].Size, stored+StoredSize(streams[index].Size), index+1
	}
	return index, offset, stored + offset/FrameBytes*storedFrameBytes
}

func (s *Stream) storedFrameAt(offset int64) int64 {
	return min(FrameBytes, s.Size-offset/FrameBytes*FrameBytes) + tagBytes
}

// Decrypt reads length plain bytes from start on, of streams that are stored one after the other. The range must be within them, and
// the key must be unlocked. open is called at most once, with the stored range. Decrypt checks the first frame before it returns, so that
// damage in a small object is an error before a response begins. Errors, also of the reader: ErrDamaged, and those of open.
func (k *Key) Decrypt(streams []Stream, start, length int64, open func(start, length int64) (io.ReadCloser, error)) (io.ReadCloser, error) {
	if length == 0 {
		return &decrypter{}, nil
	}
	first, offset, from := locate(streams, start)
	last, lastOffset, lastFrame := locate(streams, start+length-1)
	src, err := open(from, lastFrame+streams[last].storedFrameAt(lastOffset)-from)
	if err != nil {
		return nil, err
	}
	d := &decrypter{src: src, content: k.content, streams: streams[first:], offset: offset, left: length, buf: frames.Get().(*frame)}
	if err := d.fill(); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

type decrypter struct {
	src     io.ReadCloser // nil if there is nothing to read, and after Close
	content *root
	streams []Stream    // the first is being read
	aead    cipher.AEAD // of that stream; nil before its first frame
	offset  int64       // in that stream, of the first byte after ready
	left    int64       // plain bytes that are wanted after ready
	nonce   nonce
	buf     *frame
	ready   []byte
	err     error
}

// fill makes sure that some bytes are ready.
func (d *decrypter) fill() error {
	if len(d.ready) > 0 || d.err != nil {
		return d.err
	}
	if d.left == 0 {
		return io.EOF
	}
	for d.offset == d.streams[0].Size {
		d.streams, d.offset, d.aead = d.streams[1:], 0, nil
	}
	stream := &d.streams[0]
	if d.aead == nil {
		d.aead = d.content.aead("stream", stream.Salt[:])
	}
	stored := d.buf[:stream.storedFrameAt(d.offset)]
	if _, d.err = io.ReadFull(d.src, stored); d.err != nil {
		if d.err == io.EOF || d.err == io.ErrUnexpectedEOF {
			d.err = fmt.Errorf("%w: it ends early", ErrDamaged)
		}
		return d.err
	}
	plain, err := d.aead.Open(stored[:0], d.nonce.of(d.offset/FrameBytes), stored, nil)
	if err != nil {
		d.err = fmt.Errorf("%w: frame %d of a stream is not authentic", ErrDamaged, d.offset/FrameBytes)
		return d.err
	}
	plain = plain[d.offset%FrameBytes:]
	n := min(int64(len(plain)), d.left)
	d.ready, d.offset, d.left = plain[:n], d.offset+n, d.left-n
	return nil
}

// Read implements io.Reader.
func (d *decrypter) Read(p []byte) (int, error) {
	if err := d.fill(); err != nil {
		return 0, err
	}
	n := copy(p, d.ready)
	d.ready = d.ready[n:]
	return n, nil
}

// WriteTo implements io.WriterTo. It saves a copy of each frame.
func (d *decrypter) WriteTo(w io.Writer) (sent int64, err error) {
	for err == nil {
		if err = d.fill(); err == io.EOF {
			return sent, nil
		} else if err == nil {
			var n int
			n, err = w.Write(d.ready)
			d.ready, sent = d.ready[n:], sent+int64(n)
		}
	}
	return sent, err
}

// Close implements io.Closer.
func (d *decrypter) Close() error {
	src := d.src
	if src == nil {
		return nil
	}
	frames.Put(d.buf)
	*d = decrypter{err: io.ErrClosedPipe}
	return src.Close()
}
