package chunks

import (
	"crypto/md5"
	"io"
	"sync"

	"weed/filer/internal/buffers"
	"weed/internal/task/lanes"
)

// digests holds the hashes of one content.
type digests struct {
	md5    *lanes.Stream // nil if no hash is wanted
	sha256 *lanes.Stream // nil unless the content's reader has left this hash to the filer
}

// hashing says which hashes of a content are wanted. The zero value is the MD5 alone.
type hashing struct {
	sha256   *lanes.Stream
	skipsMD5 bool
}

func (s *Store) digestsFor(h hashing) digests {
	if h.skipsMD5 {
		return digests{}
	}
	return digests{s.md5s.New(), h.sha256}
}

// takeSHA256 returns the stream for the SHA-256 of a signed content, or nil if the reader computes the hash itself.
//
// A reader hashes while it waits for the network, so it finishes sooner. The filer is cheaper only with a second upload in flight.
func (s *Store) takeSHA256(r io.Reader, declared int64) *lanes.Stream {
	signed, ok := r.(signedReader)
	if !ok || declared < lanes.MinBytes || !lanes.SHA256.HasLanes() || s.cfg.Windows.Idle() {
		return nil
	}
	return signed.DeferSHA256(s.sha256s)
}

// fewUploads are too few to fill the lanes of MD5.
const fewUploads = 2

// hash adds the next bytes of a content to its digests. They must stay as they are until wait has returned.
//
// With many uploads the work is left to wait, so that chunks of other uploads are hashed along. With few, nothing is gained by that, and
// the hash is what limits the upload. So it begins at once, beside the storing of the chunk.
func (s *Store) hash(d digests, data []byte) (wait func()) {
	wait = d.add(data)
	if d.md5 == nil || len(data) < largeFromBytes || s.cfg.Windows.InUse() > fewUploads*buffers.WindowBytes {
		return wait
	}
	var hashing sync.WaitGroup
	hashing.Go(wait)
	return hashing.Wait
}

// add queues the next bytes. They must stay as they are until wait has returned.
func (d digests) add(data []byte) (wait func()) {
	if d.md5 == nil {
		return func() {}
	}
	first := d.md5.Add(data)
	if d.sha256 == nil {
		return first.Wait
	}
	second := d.sha256.Add(data)
	return func() {
		second.Wait()
		first.Wait() // last, since it has more lanes to fill
	}
}

func (d digests) sumMD5() (sum [md5.Size]byte) {
	if d.md5 != nil {
		copy(sum[:], d.md5.Sum())
	}
	return sum
}

// hashedReader is a content of which no hash is needed. See objects.Hashed.
type hashedReader interface{ SkipMD5() }

// signedReader is a content whose SHA-256 has to be computed anyway. See objects.Signed.
type signedReader interface {
	DeferSHA256(*lanes.Pool) *lanes.Stream
}
