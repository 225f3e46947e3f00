package chunks

import (
	"crypto/md5"
	"io"

	"weed/internal/lanes"
)

// digests holds the hashes of one content. The caller waits for them only after each chunk is stored, so that chunks of several uploads are hashed
// together.
type digests struct {
	md5    *lanes.Stream
	sha256 *lanes.Stream // nil unless the content's reader has left this hash to the filer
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

// add queues the next bytes. They must stay as they are until wait has returned.
func (d digests) add(data []byte) (wait func()) {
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

func (d digests) sumMD5() [md5.Size]byte { return [md5.Size]byte(d.md5.Sum()) }

// signedReader is a content whose SHA-256 has to be computed anyway. See objects.Signed.
type signedReader interface {
	DeferSHA256(*lanes.Pool) *lanes.Stream
}
