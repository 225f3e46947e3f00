package chunks

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"sync"

	"weed/filer/codec"
	"weed/filer/internal/buffers"
	"weed/internal/cluster/live"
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
		at.stripe = s.claims.nextStripe(at)
	}
	c, taken, err := s.uploadChunk(ctx, content, at, mime)
	if err != nil {
		return nil, nil, err
	}
	return []codec.Chunk{c}, []slot{taken}, nil
}

// pipeline uploads the chunks of one large content concurrently.
type pipeline struct {
	owner  *Store
	at     Placement
	cancel context.CancelFunc
	group  sync.WaitGroup
	sums   digests

	// Guarded by the chunker's lock.
	runLeft  int           // bytes that still go to the stripe in at
	inFlight int           // chunks that were sent, and whose signal on landed was not taken yet
	landed   chan struct{} // gets a signal for each chunk whose buffer is free again

	mu     sync.Mutex
	chunks []codec.Chunk
	slots  []slot
	err    error // the first failure
}

// writeLarge uploads the bytes in the window, and then the rest of the body.
func (s *Store) writeLarge(ctx context.Context, w *window, declared int64, hashes hashing, at Placement, chunkBytes int64, mime string) (Pending, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	v := &pipeline{owner: s, at: at, cancel: cancel, landed: make(chan struct{}, uploadsAtOnce), sums: s.digestsFor(hashes)}
	v.at.large = true
	c := &chunker{pipeline: v, buffers: s.cfg.Buffers, chunkBytes: chunkBytes, want: chunkBytes, declared: declared, fillTime: s.cfg.FillTime}
	err := c.write(ctx, w.data)
	for err == nil && !w.ended {
		if err = w.fill(); err == nil {
			err = c.write(ctx, w.data)
		}
	}
	switch last := c.finish(); {
	case last == nil:
	case err != nil:
		s.cfg.Buffers.Put(last)
	case int64(len(last)) == c.size:
		only := &payload{data: last, pool: s.cfg.Buffers}
		defer only.release()
		return s.writeOne(ctx, only, hashes, at, mime)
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
	if err != nil {
		s.claims.abandon(used(v.slots)...)
		return Pending{}, err
	}
	return Pending{Chunks: v.chunks, slots: v.slots, Size: c.size, MD5: v.sums.sumMD5()}, nil
}

// nextBuffer waits until another chunk may be in flight, and returns a buffer of at most want bytes for it. All other chunk buffers of
// this request are in flight, and are freed without its help.
func (v *pipeline) nextBuffer(ctx context.Context, want int64) ([]byte, error) {
	buffers := v.owner.cfg.Buffers
	// When memory is short, reading ahead would leave only small buffers for this upload and others. Each buffer becomes a chunk, which costs
	// a sync now and a lookup on every read.
	for len(v.landed) > 0 || v.inFlight == uploadsAtOnce ||
		v.inFlight > 0 && (buffers.Crowded(int64(v.inFlight)*want) || buffers.Fair(want) < want) {
		select {
		case <-v.landed:
			v.inFlight--
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return buffers.Share(ctx, want)
}

// send uploads a chunk in the background, and gives its buffer back.
func (v *pipeline) send(ctx context.Context, buf []byte) {
	v.inFlight++
	if v.runLeft <= 0 {
		v.at.stripe, v.runLeft = v.owner.claims.nextStripe(v.at), runBytes
	}
	v.runLeft -= len(buf)
	at := v.at
	hashed := v.owner.hash(v.sums, buf)
	i := len(v.chunks)
	v.mu.Lock()
	v.chunks, v.slots = append(v.chunks, codec.Chunk{}), append(v.slots, slot{})
	v.mu.Unlock()
	v.group.Go(func() {
		content := &payload{data: buf, pool: v.owner.cfg.Buffers}
		defer func() {
			hashed()
			content.release()
			v.landed <- struct{}{}
		}()
		c, s, err := v.owner.uploadChunk(ctx, content, at, "")
		v.mu.Lock()
		defer v.mu.Unlock()
		v.chunks[i], v.slots[i] = c, s
		if err != nil && v.err == nil {
			v.err = err
			v.cancel()
		}
	})
}

// used drops the slots that were never filled.
func used(slots []slot) []slot {
	var list []slot
	for _, s := range slots {
		if s.claim != nil {
			list = append(list, s)
		}
	}
	return list
}

// heldBody is a content that is in memory as a whole, and no larger than a chunk.
type heldBody struct {
	io.Reader
	data []byte
}

// Held returns a reader of a content that is in memory and no larger than a chunk. Write needs no buffer for it.
func Held(data []byte) io.Reader { return &heldBody{bytes.NewReader(data), data} }
