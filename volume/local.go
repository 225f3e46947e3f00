package volume

import (
	"io"

	"weed/client"
	"weed/internal/blob"
)

// A filer or gateway in this process puts and reads blobs without a connection: below the handlers of HTTP both ways are
// one. What needs another server, or the repair of a damaged blob, is left to the way over the network. Config.Guard is not
// asked: `weed server` lists its own address there.
var _ client.Primary = (*Server)(nil)

// enterLocal takes the lock for a client in this process. A server that its masters refuse leaves the call to the network, where the client names its store.
func (s *Server) enterLocal() bool {
	if !s.open.TryRLock() {
		return false
	}
	if s.pin.Refusal() != "" {
		s.open.RUnlock()
		return false
	}
	return true
}

// PutBlob implements client.Local.
func (s *Server) PutBlob(fid blob.FileID, b *client.Blob) (res client.UploadResult, taken bool, err error) {
	if !s.enterLocal() {
		return res, false, nil
	}
	defer s.open.RUnlock()
	return s.blobs.PutBlob(fid, b)
}

// IsPrimary implements client.Primary.
func (s *Server) IsPrimary(id blob.VolumeID) bool {
	if !s.enterLocal() {
		return false
	}
	defer s.open.RUnlock()
	return s.blobs.IsPrimary(id)
}

// PutAsPrimary implements client.Primary.
func (s *Server) PutAsPrimary(fid blob.FileID, b *client.Blob) (res client.UploadResult, taken bool, err error) {
	if !s.enterLocal() {
		return res, false, nil
	}
	defer s.open.RUnlock()
	return s.blobs.PutAsPrimary(fid, b)
}

// OpenBlob implements client.Local.
func (s *Server) OpenBlob(fid blob.FileID, part string) (body io.ReadCloser, at client.Extent, taken bool) {
	if !s.enterLocal() {
		return nil, at, false
	}
	defer s.open.RUnlock()
	return s.blobs.OpenBlob(fid, part)
}
