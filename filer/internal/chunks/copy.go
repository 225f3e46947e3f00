package chunks

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"weed/filer/codec"
)

// Copy uploads a copy of a content, one run of blobs at a time. It uses no more memory than any other upload. Gaps stay gaps. If sum is given, the
// MD5 must match it. After an error there is nothing to settle.
func (s *Store) Copy(ctx context.Context, chunks []codec.Chunk, sum []byte, at Placement, chunkBytes int64, mime string) (all Pending, err error) {
	all.claims = s.claims
	defer func() {
		if err != nil {
			s.claims.abandon(all.slots...)
		}
	}()
	for i := 0; i < len(chunks); {
		if chunks[i].IsGap() {
			all.Chunks = append(all.Chunks, chunks[i])
			all.Size += chunks[i].Size
			i++
			continue
		}
		run := i
		for i < len(chunks) && !chunks[i].IsGap() {
			i++
		}
		in, err := s.copyRun(ctx, chunks[run:i], at, chunkBytes, mime)
		if err != nil {
			return all, err
		}
		all.Chunks, all.slots = append(all.Chunks, in.Chunks...), append(all.slots, in.slots...)
		all.Size += in.Size
		all.MD5 = in.MD5 // covers the whole content if there are no gaps
	}
	if len(sum) > 0 && len(chunks) > 0 && !bytes.Equal(sum, all.MD5[:]) {
		return all, fmt.Errorf("%w: the MD5 of what was read is %x instead of %x", ErrMismatch, all.MD5, sum)
	}
	return all, nil
}

func (s *Store) copyRun(ctx context.Context, chunks []codec.Chunk, at Placement, chunkBytes int64, mime string) (Pending, error) {
	size := SizeOf(chunks)
	body, err := s.OpenReader(ctx, chunks, 0, size)
	if err != nil {
		return Pending{}, err
	}
	defer body.Close()
	r := &errorRecorder{r: body}
	in, err := s.Write(ctx, r, size, at, chunkBytes, mime)
	if err != nil && r.err != nil { // report the read error itself: ErrSource would blame the client
		err = r.err
	}
	in.Mime = ""
	return in, err
}

// errorRecorder remembers the error that ended reading.
type errorRecorder struct {
	r   io.Reader
	err error
}

func (n *errorRecorder) Read(b []byte) (int, error) {
	m, err := n.r.Read(b)
	if err != nil && err != io.EOF {
		n.err = err
	}
	return m, err
}

// SizeOf returns the total length of chunks in bytes.
func SizeOf(chunks []codec.Chunk) (n int64) {
	for i := range chunks {
		n += chunks[i].Size
	}
	return n
}
