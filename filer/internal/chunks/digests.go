package chunks

import (
	"crypto/md5"
	"io"

	"weed/internal/lanes"
)

// digests are those of one content. They are computed after each chunk is stored, so that chunks of other uploads share the work.
type digests struct {
	md5    *lanes.Stream
	sha256 *lanes.Stream // nil unless the content has left it to the filer
}

// takeSHA256 returns the stream for the SHA-256 of a signed content, or nil if that stays with its reader.
//
// A reader hashes while it waits for the network, so it is done sooner. The filer is cheaper only with a second upload in flight.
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
