// Package signature finds out who signed an S3 request, and whether its body is what was signed.
//
// It owns signature version 4 in the header and in links, version 2 in both, the policies of HTML forms, and every form of
// body: hashed, unsigned, and aws-chunked with signed or unsigned chunks and trailers. It knows no storage and no rights.
//
// Invariants:
//   - A request's body is reachable only through the Body that Open returns, and a Body ends with io.EOF only when all
//     that was claimed of it is true: signatures, hashes, checksums, lengths. So no path can skip a check.
//   - The ETag and the checksums of a body come from Finish, which reports an error until the body has ended well.
//   - The canonical path is made from the path as it was sent, decoded once and never cleaned.
//   - Memory does not grow with the body.
package signature
