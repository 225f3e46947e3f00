// Package blobapi serves GET, HEAD, PUT and DELETE of blobs, over HTTP and for clients in the same process. It translates between
// requests and needles: paths, conditions, ranges, types, compression, images and chunk manifests. It forwards a write to
// the primary, and a read waits until the local copy is current. The invariants are listed in package volume.
package blobapi
