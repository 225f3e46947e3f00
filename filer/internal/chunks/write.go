package chunks

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"time"

	"weed/filer/codec"
	"weed/filer/internal/buffers"
	"weed/internal/cluster/live"
	"weed/internal/erasure/stripe"
	"weed/internal/http/upload"
	"weed/internal/task/lanes"
)

const (
	uploadsAtOnce  = 8 // chunks of one request in flight
	uploadAttempts = 4 // volumes that are tried for one chunk
	// runBytes of a content go to one volume. There its chunks share their syncs, and are later read in a row. The next run goes to
	// another volume, so a large content uses several disks.
	runBytes = 16 << 20
)

// ErrSource marks a failure of the client's body, as opposed to one of the volume servers.
var ErrSource = errors.New("the body ended early: send it again")

// Write cuts the bytes of r into chunks and uploads them. After an error there is nothing to settle: the uploaded chunks are abandoned. declared is
// the expected length, or -1 if it is unknown. It affects only the sizes of buffers and chunks.
func (s *Store) Write(ctx context.Context, r io.Reader, declared int64, at Placement, chunkBytes int64, mime string) (Pending, error) {
	span := live.Of(ctx)
	span.Enter(live.Blobs)
	defer span.Leave(live.Blobs)
	if held, ok := r.(*heldBody); ok {
		guessed := guess(mime, held.data)
		in, err := s.writeOne(ctx, &payload{data: held.data}, hashing{}, at, mime+guessed)
		in.Mime, in.claims = guessed, s.claims
		return in, err
	}
	_, skipsMD5 := r.(hashedReader)
	hashes := hashing{sha256: s.takeSHA256(r, declared), skipsMD5: skipsMD5}
	buf, err := s.cfg.Windows.Get(ctx, windowFor(declared))
	if err != nil {
		return Pending{}, err
	}
	defer s.cfg.Windows.Put(buf)
	w := &window{r: r, data: buf}
	if err := w.fill(); err != nil {
		return Pending{}, err
	}
	guessed := guess(mime, w.data)
	var in Pending
	if w.ended && int64(len(w.data)) <= chunkBytes {
		in, err = s.writeOne(ctx, &payload{data: w.data}, hashes, at, mime+guessed)
	} else {
		in, err = s.writeLarge(ctx, w, declared, hashes, at, chunkBytes, mime+guessed)
	}
	in.Mime, in.claims = guessed, s.claims
	return in, err
}

// DefaultMime is the MIME type of unknown content.
const DefaultMime = "application/octet-stream"

// guess returns the MIME type that the first bytes suggest. It returns "" if they suggest none, or if mime is already set.
func guess(mime string, head []byte) string {
	if mime != "" || len(head) == 0 {
		return ""
	}
	if guessed := upload.Sniff(head); guessed != DefaultMime {
		return guessed
	}
	return ""
}

// A window is the piece of a body that was read last.
type window struct {
	r     io.Reader
	data  []byte
	ended bool // nothing follows data
}

// windowFor returns the size of the window for a body of a declared length.
func windowFor(declared int64) int {
	if declared >= 0 && declared < buffers.WindowBytes {
		return buffers.ClassOf(declared + 1) // one more byte, to detect the end
	}
	return buffers.WindowBytes
}

// fill reads the next piece: until the window is full, or the body ends.
func (w *window) fill() error {
	for w.data = w.data[:0]; len(w.data) < cap(w.data) && !w.ended; {
		n, err := w.r.Read(w.data[len(w.data):cap(w.data)])
		w.data = w.data[:len(w.data)+n]
		if w.ended = err == io.EOF; err != nil && !w.ended {
			return fmt.Errorf("%w: %w", ErrSource, err)
		}
	}
	return nil
}

// writeOne uploads a content that fits into one chunk. An empty content gets no chunk.
func (s *Store) writeOne(ctx context.Context, content *payload, hashes hashing, at Placement, mime string) (in Pending, err error) {
	data := content.data
	in.Size = int64(len(data))
	if len(data) < lanes.MinBytes && hashes == (hashing{}) {
		in.MD5 = md5.Sum(data) //nolint:gosec // see the import
		in.Chunks, in.slots, err = s.storeOne(ctx, content, at, mime)
		return in, err
	}
	sums := s.digestsFor(hashes)
	hashed := s.hash(sums, data)
	in.Chunks, in.slots, err = s.storeOne(ctx, content, at, mime)
	hashed()
	in.MD5 = sums.sumMD5()
	return in, err
}

// storeOne stores a content of at most one chunk, either in its record or as a blob. An empty content needs no storage.
func (s *Store) storeOne(ctx context.Context, content *payload, at Placement, mime string) ([]codec.Chunk, []slot, error) {
	data := content.data
	if len(data) == 0 {
		return nil, nil, nil
	}
	if len(data) <= at.InlineBytes {
		s.putBytes.Add(uint64(len(data)))
		return []codec.Chunk{{Size: int64(len(data)), Data: string(data)}}, nil, nil
	}
	if at.large = len(data) >= largeFromBytes; at.large {
		at.track = s.claims.nextTrack(at)
	}
	c, taken, err := s.uploadChunk(ctx, content, at, mime)
	if err != nil {
		return nil, nil, err
	}
	return []codec.Chunk{c}, []slot{taken}, nil
}

// writeLarge uploads the bytes in the window, and then the rest of the body.
func (s *Store) writeLarge(ctx context.Context, w *window, declared int64, hashes hashing, at Placement, chunkBytes int64, mime string) (Pending, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	v := &pipeline{owner: s, at: at, chunkBytes: chunkBytes, cancel: cancel, landed: make(chan struct{}, uploadsAtOnce), sums: s.digestsFor(hashes)}
	v.at.large = true
	defer v.uncount()
	largest := chunkBytes
	if at.Stripes {
		largest = max(chunkBytes, stripe.MaxBytes)
	}
	c := &chunker{pipeline: v, buffers: s.cfg.Buffers, largest: largest, want: largest, declared: declared, fillTime: s.cfg.FillTime,
		parked: parked{pool: s.pages}, client: speedometer{asked: time.Now()}}
	err := c.write(ctx, w.data)
	for err == nil && !w.ended {
		if err = w.fill(); err == nil {
			err = c.write(ctx, w.data)
		}
	}
	last, err := c.finish(ctx, err)
	switch {
	case last == nil:
	case err != nil:
		last.release()
	case int64(len(last.data)) == c.size && c.size <= chunkBytes && !last.isStripe():
		defer last.release()
		return s.writeOne(ctx, last, hashes, at, mime)
	default:
		v.send(ctx, last)
	}
	if err != nil {
		cancel()
	}
	v.group.Wait()
	if v.err != nil && (err == nil || ctx.Err() != nil && !errors.Is(err, ErrSource)) {
		err = v.err
	}
	in := Pending{Size: c.size}
	for _, done := range v.stored {
		in.Chunks, in.slots = append(in.Chunks, done.chunks...), append(in.slots, done.slots...)
	}
	if err != nil {
		s.claims.abandon(in.slots...)
		return Pending{}, err
	}
	in.MD5 = v.sums.sumMD5()
	return in, nil
}

// heldBody is a content that is in memory as a whole, and no larger than a chunk.
type heldBody struct {
	io.Reader
	data []byte
}

// Held returns a reader of a content that is in memory and no larger than a chunk. Write needs no buffer for it.
func Held(data []byte) io.Reader { return &heldBody{bytes.NewReader(data), data} }
