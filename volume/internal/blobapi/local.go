package blobapi

import (
	"errors"
	"io"
	"net/textproto"
	"strings"
	"time"
	"unicode"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/http/httprange"
	"weed/internal/http/httpx"
	"weed/internal/http/upload"
	"weed/replica"
	"weed/replication"
	"weed/storage"
	"weed/volume/internal/httperr"
)

// PutBlob implements client.Local. The store must stay open until it returns.
func (s *Handler) PutBlob(fid blob.FileID, b *client.Blob) (res client.UploadResult, taken bool, err error) {
	// A replicated put may wait for another server, and this caller can't give it up.
	if v, ok := s.node.Store.Volume(fid.Volume); !ok || v.Placement().Copies() > 1 {
		return res, false, nil
	}
	return s.PutAsPrimary(fid, b)
}

// IsPrimary implements client.Primary.
func (s *Handler) IsPrimary(id blob.VolumeID) bool {
	_, ok := s.node.Store.Volume(id)
	return ok && s.node.Leads(id)
}

// PutAsPrimary implements client.Primary. The store must stay open until it returns.
func (s *Handler) PutAsPrimary(fid blob.FileID, b *client.Blob) (res client.UploadResult, taken bool, err error) {
	v, ok := s.node.Store.Volume(fid.Volume)
	if !ok || !isPlain(b) || !s.node.Leads(fid.Volume) {
		return res, false, nil
	}
	w := writers.Get().(*writer)
	defer s.release(w)
	p := blob.Path{FileID: fid}
	var size int64
	if err = s.admit(v, &p, false); err == nil {
		err = w.fillLocal(&p, b)
	}
	if err == nil {
		size, err = s.keep(v, &p, w)
	}
	if errors.Is(err, replication.ErrNotPrimary) { // this server was still the primary when the put began
		return res, false, nil
	}
	if err != nil {
		return res, true, s.explain(fid, err)
	}
	s.metrics.Put.countStatus(201)
	return client.UploadResult{Size: size, ETag: string(appendHex32(nil, w.needle.Checksum)), Mime: string(w.needle.Mime)}, true, nil
}

// explain converts the failure of a put into the error that a client would get over HTTP.
func (s *Handler) explain(fid blob.FileID, err error) error {
	row := httperr.ForClient(err)
	if row.Logged {
		s.node.Log.Error("request failed", "method", "PUT", "path", "/"+fid.String(), "error", err)
	}
	s.metrics.Put.countStatus(row.Status)
	return &client.StatusError{Status: row.Status, Kind: row.Refusal, Message: row.Text, URL: s.cfg.URL + "/" + fid.String(),
		RetryAfter: time.Duration(row.RetryAfterSeconds) * time.Second}
}

// fillLocal fills w from a blob, as fill does from a request.
func (w *writer) fillLocal(p *blob.Path, b *client.Blob) error {
	part, err := upload.Parse([]byte(b.Mime), nil, b.Data)
	if err != nil {
		return err
	}
	n := &w.needle
	*n = storage.Needle{Key: p.Key, Cookie: p.Cookie, Mime: part.Mime, Data: part.Data, LastModified: httpx.Date()}
	if n.TTL, err = blob.ParseTTL(b.TTL); err != nil {
		return err
	}
	for name, value := range b.Pairs {
		n.Pairs = encodePair(name, value)
	}
	return nil
}

// isPlain reports whether a blob is like the chunks that filers put: bytes, a type, and a pair of single words. All other blobs go through
// HTTP, and so do values that a request could not carry.
func isPlain(b *client.Blob) bool {
	if b.Name != "" || b.MD5 != nil || b.Gzipped || b.Manifest || !b.ModTime.IsZero() || len(b.Pairs) > 1 {
		return false
	}
	const form = "multipart/"
	if strings.IndexFunc(b.Mime, unicode.IsControl) >= 0 || len(b.Mime) >= len(form) && strings.EqualFold(b.Mime[:len(form)], form) {
		return false
	}
	for name, value := range b.Pairs {
		if !isWord(name) || !isWord(value) || textproto.CanonicalMIMEHeaderKey(name) != name {
			return false
		}
	}
	return true
}

// OpenBlob implements client.Local. The store must stay open until it returns.
func (s *Handler) OpenBlob(fid blob.FileID, part string) (body io.ReadCloser, at client.Extent, taken bool) {
	v, ok := s.node.SureOf(fid)
	if !ok {
		return nil, at, false
	}
	r := readers.Get().(*reader)
	body, at, err := s.openLocal(r, v, &blob.Path{FileID: fid}, part)
	if body != r {
		r.release()
	}
	if err != nil {
		return nil, at, false
	}
	s.metrics.Get.countStatus(200)
	return body, at, true
}

var errNotAlone = errors.New("the way over the network answers this")

// openLocal finds a blob and opens a part of it. Small content is in r, which is the body then.
func (s *Handler) openLocal(r *reader, v *replica.Volume, p *blob.Path, part string) (body io.ReadCloser, at client.Extent, err error) {
	c, ok, err := s.lookUp(r, v.Member(), v, p, part == "")
	if err == nil && (!ok || c.needle.Manifest) {
		err = errNotAlone
	}
	if err == nil && c.needle.Gzipped {
		err = c.inflate()
	}
	if err != nil {
		return nil, at, err
	}
	at = client.Extent{Length: c.size, Total: c.size}
	if part != "" {
		ranges, err := httprange.Parse([]byte(part), c.size)
		if err != nil || len(ranges) != 1 {
			return nil, at, errNotAlone
		}
		at.Offset, at.Length = ranges[0].Start, ranges[0].Length
	}
	if c.open == nil && c.blob == nil {
		r.lent.Reset(c.needle.Data[at.Offset : at.Offset+at.Length])
		return r, at, nil
	}
	body, err = c.reader(at.Offset, at.Length)
	return body, at, err
}

// Read and Close make a reader the body of a small blob.
func (r *reader) Read(p []byte) (int, error) { return r.lent.Read(p) }

// Close gives the memory back.
func (r *reader) Close() error {
	r.release()
	return nil
}
