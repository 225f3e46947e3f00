package filer

import (
	"context"
	"crypto/md5" //nolint:gosec // ETags and Content-MD5 (RFC 1864), not signatures
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/lanes"
	"weed/internal/outage"
	"weed/internal/upload"
)

const (
	uploadsAtOnce  = 4 // chunks of one request that are on their way
	uploadAttempts = 4 // volumes that are tried for one chunk
)

// errSource marks a failure of the client's body, as opposed to one of the volume servers.
var errSource = errors.New("the body broke off: send it again")

// ingested is a content that has become blobs. Its slots are to be settled or abandoned.
type ingested struct {
	chunks []Chunk
	slots  []slot
	md5    [md5.Size]byte
	size   int64
	mime   string // guessed from the first bytes, "" if they say nothing
}

// ingest cuts what r yields into chunks and uploads them. On an error nothing is left to settle: what had been
// uploaded is abandoned. declared is the length that is expected, -1 if it is not known; it only chooses sizes.
func (f *Filer) ingest(ctx context.Context, r io.Reader, declared int64, at place, chunkBytes int64, mime string) (ingested, error) {
	if held, ok := r.(*heldBody); ok {
		guessed := guess(mime, held.data)
		in, err := f.ingestOne(ctx, held.data, nil, at, mime+guessed)
		in.mime = guessed
		return in, err
	}
	sha256 := f.takeSHA256(r, declared)
	buf, err := f.windows.get(ctx, windowFor(declared))
	if err != nil {
		return ingested{}, err
	}
	defer f.windows.put(buf)
	w := &window{r: r, data: buf}
	if err := w.fill(); err != nil {
		return ingested{}, err
	}
	guessed := guess(mime, w.data)
	var in ingested
	if w.ended && int64(len(w.data)) <= chunkBytes {
		in, err = f.ingestOne(ctx, w.data, sha256, at, mime+guessed)
	} else {
		in, err = f.ingestLarge(ctx, w, declared, sha256, at, chunkBytes, mime+guessed)
	}
	in.mime = guessed
	return in, err
}

// defaultMime is the type of what is not known.
const defaultMime = "application/octet-stream"

// guess returns what a content looks like from its beginning, "" if that says nothing or its type is known.
func guess(mime string, head []byte) string {
	if mime != "" || len(head) == 0 {
		return ""
	}
	if guessed := upload.Sniff(head); guessed != defaultMime {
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
	if declared >= 0 && declared < windowBytes {
		return classOf(declared + 1) // one more, to see the end
	}
	return windowBytes
}

// fill reads the next piece: until the window is full, or the body ends.
func (w *window) fill() error {
	for w.data = w.data[:0]; len(w.data) < cap(w.data) && !w.ended; {
		n, err := w.r.Read(w.data[len(w.data):cap(w.data)])
		w.data = w.data[:len(w.data)+n]
		if w.ended = err == io.EOF; err != nil && !w.ended {
			return fmt.Errorf("%w: %w", errSource, err)
		}
	}
	return nil
}

// ingestOne uploads a content that is a single chunk, or none if it is empty.
func (f *Filer) ingestOne(ctx context.Context, data []byte, sha256 *lanes.Stream, at place, mime string) (in ingested, err error) {
	in.size = int64(len(data))
	if len(data) < lanes.MinBytes && sha256 == nil {
		in.md5 = md5.Sum(data) //nolint:gosec // see the import
		in.chunks, in.slots, err = f.storeOne(ctx, data, at, mime)
		return in, err
	}
	sums := digests{f.md5s.New(), sha256}
	hashed := sums.add(data)
	in.chunks, in.slots, err = f.storeOne(ctx, data, at, mime)
	hashed()
	in.md5 = sums.sumMD5()
	return in, err
}

// storeOne gives such a content its place: none, its record, or a blob.
func (f *Filer) storeOne(ctx context.Context, data []byte, at place, mime string) ([]Chunk, []slot, error) {
	if len(data) == 0 {
		return nil, nil, nil
	}
	if f.keepsInRecord(len(data), &at) {
		f.metrics.putBytes.Add(uint64(len(data)))
		return []Chunk{{Size: int64(len(data)), Data: string(data)}}, nil, nil
	}
	at.large = len(data) >= largeFromBytes
	c, s, err := f.uploadChunk(ctx, data, at, mime)
	if err != nil {
		return nil, nil, err
	}
	return []Chunk{c}, []slot{s}, nil
}

// conveyor is the upload of a content of several chunks.
type conveyor struct {
	f      *Filer
	at     place
	cancel context.CancelFunc
	group  sync.WaitGroup
	tokens chan struct{} // uploadsAtOnce
	sums   digests

	mu     sync.Mutex
	chunks []Chunk
	slots  []slot
	err    error // the first failure
}

// ingestLarge uploads what the window holds, and the rest of its body.
func (f *Filer) ingestLarge(ctx context.Context, w *window, declared int64, sha256 *lanes.Stream, at place, chunkBytes int64, mime string) (ingested, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	v := &conveyor{f: f, at: at, cancel: cancel, tokens: make(chan struct{}, uploadsAtOnce), sums: digests{f.md5s.New(), sha256}}
	v.at.large = true
	c := &chunker{conveyor: v, buffers: f.buffers, chunkBytes: chunkBytes, want: chunkBytes, declared: declared, fillTime: f.cfg.FillTime}
	err := c.write(ctx, w.data)
	for err == nil && !w.ended {
		if err = w.fill(); err == nil {
			err = c.write(ctx, w.data)
		}
	}
	switch last := c.finish(); {
	case last == nil:
	case err != nil:
		f.buffers.put(last)
	case int64(len(last)) == c.size:
		defer f.buffers.put(last)
		return f.ingestOne(ctx, last, sha256, at, mime)
	default:
		v.send(ctx, last)
	}
	if err != nil {
		cancel()
	}
	v.group.Wait()
	if v.err != nil && (err == nil || ctx.Err() != nil && !errors.Is(err, errSource)) {
		err = v.err
	}
	if err != nil {
		f.claims.abandon(used(v.slots)...)
		return ingested{}, err
	}
	return ingested{chunks: v.chunks, slots: v.slots, size: c.size, md5: v.sums.sumMD5()}, nil
}

// nextBuffer waits until fewer than uploadsAtOnce chunks are on their way, and returns memory for the next one, want bytes at
// most. This request holds no other buffer of a chunk that is not on its way and freed by itself.
func (v *conveyor) nextBuffer(ctx context.Context, want int64) ([]byte, error) {
	select {
	case v.tokens <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	<-v.tokens // send takes it again
	buffers := v.f.buffers
	if buffers.crowded(int64(len(v.tokens))*want) || buffers.fair(want) < want {
		// Reading ahead would leave only small buffers for this upload and others. Each becomes a chunk, with a sync now and a
		// look-up at every read.
		v.group.Wait()
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return buffers.share(ctx, want)
}

// send uploads a chunk in the background, and gives its buffer back.
func (v *conveyor) send(ctx context.Context, buf []byte) {
	v.tokens <- struct{}{}
	hashed := v.sums.add(buf)
	i := len(v.chunks)
	v.mu.Lock()
	v.chunks, v.slots = append(v.chunks, Chunk{}), append(v.slots, slot{})
	v.mu.Unlock()
	v.group.Go(func() {
		defer func() {
			hashed() // as late as can be: chunks of other uploads share the work
			v.f.buffers.put(buf)
			<-v.tokens
		}()
		c, s, err := v.f.uploadChunk(ctx, buf, v.at, "")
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

var serverSilent = outage.Kind{Began: "a volume server can't be reached: chunks go to others", Over: "a volume server takes chunks again"}

// uploadChunk makes data a blob. When a volume does not take it, its claim is given up, and another volume is tried.
func (f *Filer) uploadChunk(ctx context.Context, data []byte, at place, mime string) (Chunk, slot, error) {
	m, err := f.marksOf(ctx)
	if err != nil {
		return Chunk{}, slot{}, err
	}
	pairs := m.file
	if at.bucket {
		pairs = m.object
	}
	b := client.Blob{Data: data, Mime: mime, TTL: at.ttl, Pairs: pairs}
	if at.large {
		at.stripe = f.largeChunks.Add(1) % stripes
	}
	var avoid blob.VolumeID
	var last error
	for attempt := range uploadAttempts {
		s, err := f.claims.take(ctx, at, avoid)
		if err != nil {
			if last != nil && ctx.Err() == nil {
				err = fmt.Errorf("%w (after: %w)", err, last)
			}
			return Chunk{}, slot{}, err
		}
		var done client.UploadResult
		if attempt < uploadAttempts-1 {
			done, err = f.uploads.UploadNew(ctx, at.options(), s.claim.host, s.fid.String(), &b)
		} else { // no other attempt follows, so this one waits
			done, err = f.uploads.UploadTo(ctx, s.claim.host, s.fid.String(), &b)
		}
		if err == nil && done.Size != int64(len(data)) {
			err = fmt.Errorf("%w: the volume server kept %d bytes of %d", client.ErrUnavailable, done.Size, len(data))
		}
		if err == nil {
			f.metrics.putBytes.Add(uint64(len(data)))
			if f.troubles.Any() {
				f.troubles.Note(&serverSilent, s.claim.host, nil, "server", s.claim.host)
			}
			return Chunk{FID: s.fid, Size: int64(len(data)), Mtime: f.now().UnixNano(), ETag: unquote(done.ETag)}, s, nil
		}
		f.claims.abandon(s)
		if ctx.Err() != nil {
			return Chunk{}, slot{}, ctx.Err()
		}
		if !refused(err) {
			return Chunk{}, slot{}, err
		}
		if errors.Is(err, client.ErrNotReached) {
			f.troubles.Note(&serverSilent, s.claim.host, err, "server", s.claim.host, "fid", s.fid.String())
		} else { // once for each volume: no more is put there
			f.log.Info("a volume does not take a chunk: trying another one", "fid", s.fid.String(), "error", err)
		}
		f.claims.giveUp(s.claim)
		avoid, last = s.fid.Volume, err
	}
	return Chunk{}, slot{}, last
}

// refused reports whether another volume may take what this one did not.
func refused(err error) bool {
	var status *client.StatusError
	return errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrNoSpace) ||
		errors.As(err, &status) && status.Status >= 500
}

func unquote(etag string) string {
	if len(etag) >= 2 && etag[0] == '"' && etag[len(etag)-1] == '"' {
		return etag[1 : len(etag)-1]
	}
	return etag
}

// marks are the pairs that chunks carry: whose they are.
type marks struct {
	namespace    string
	file, object map[string]string
}

// objectMark makes a namespace of its own for the chunks of S3 objects. Filers that know nothing of buckets may share the
// store: to them such a chunk is none of theirs, and not leaked.
const objectMark = "-s3"

// marksOf returns the pairs of this filer's chunks.
func (f *Filer) marksOf(ctx context.Context) (*marks, error) {
	if m := f.marks.Load(); m != nil {
		return m, nil
	}
	if err := f.loadNamespace(ctx); err != nil {
		return nil, err
	}
	return f.marks.Load(), nil
}

// owns reports whether a chunk that carries a pair is one of this namespace.
func (m *marks) owns(pair string) bool { return pair == m.namespace || pair == m.namespace+objectMark }

// loadNamespace reads the namespace's id from the store, and makes one if there is none.
func (f *Filer) loadNamespace(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	id, version, err := f.store.Setting(ctx, settingNamespace)
	if err == nil && version == 0 {
		if _, err = f.store.SetSetting(ctx, settingNamespace, 0, []byte(newID())); err == nil || isConflict(err) {
			id, _, err = f.store.Setting(ctx, settingNamespace)
		}
	}
	if err != nil {
		return fmt.Errorf("read the namespace's id: %w", err)
	}
	f.marks.Store(&marks{namespace: string(id), file: map[string]string{"Filer": string(id)},
		object: map[string]string{"Filer": string(id) + objectMark}})
	return nil
}
