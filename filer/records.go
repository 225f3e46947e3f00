package filer

import (
	"cmp"
	"net"
	"strings"

	"weed/client"
	"weed/filer/store"
	"weed/internal/blob"
)

// maxRecordBytes is how long a content may be that lies in its record: a page of the embedded store. Longer ones would be written
// several times there, and once in a volume.
const maxRecordBytes = 4 << 10

// keepsInRecord reports whether a content of n bytes is to lie in its record, and not in a blob: writing it then takes one sync and
// no volume server. That is for S3 objects of which there is one copy anyhow, unless a collection says which volumes they belong to.
func (f *Filer) keepsInRecord(n int, at *place) bool {
	if !at.bucket || n > maxRecordBytes || at.collection != "" {
		return false
	}
	replication := cmp.Or(at.replication, f.cfg.MastersReplication)
	p, err := blob.ParsePlacement(replication)
	if replication == "" || err != nil || p.Copies() > 1 {
		return false
	}
	s, ok := f.store.(store.ContentStore)
	return ok && s.TakesContents()
}

// recorded yields a content that lies in its record.
type recorded struct{ *strings.Reader }

// Relay implements source.
func (r recorded) Relay(to *net.TCPConn, n int64) (int64, error) {
	b := make([]byte, min(n, int64(r.Len())))
	_, _ = r.Read(b) // there are as many
	sent, err := to.Write(b)
	if err != nil {
		err = &client.ReceiverError{Err: err}
	}
	return int64(sent), err
}

// Close implements io.Closer.
func (recorded) Close() error { return nil }
