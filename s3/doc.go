// Package s3 is the gateway for S3 clients: an HTTP server over the buckets that a filer's store keeps.
//
// This package owns the order in which a request is checked. serve in serve.go finds the operation, verifies the signature, finds the
// bucket and checks the rights. Then it calls one handler. The handlers are in the packages bucket, config, object and multipart
// below internal, and package call says what they get. A handler returns an error, and package reply knows the S3 error for it.
//
// Invariants:
//   - Without a key, only a bucket policy, an ACL or the identity "anonymous" admits a request.
//   - Rights are checked before conditions, so a client that may not read learns nothing from a 412 or a 304.
//   - An operation that is not implemented is refused by name, and never succeeds.
//   - Memory does not grow with the size of an object.
package s3
