package signature

import (
	"encoding/base64"
	"encoding/hex"
	"strconv"
	"strings"

	"weed/s3/checksum"
	"weed/s3/request"
	"weed/s3/s3err"
)

// The forms of x-amz-content-sha256 for bodies in aws-chunked frames.
const (
	signedChunks        = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
	signedChunksTrailer = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"
	unsignedTrailer     = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
)

// Claims are what a request's header says of its body. All of them are checked.
type claims struct {
	size   int64  // of the content, or -1
	sha256 []byte // nil when none is claimed
	md5    []byte

	algorithm checksum.Algorithm // that the client chose, or 0
	sum       []byte             // nil when it comes in the trailer

	framed  bool // as aws-chunked
	signed  bool // each chunk
	trailer bool // comes after the last
}

// checkPayload accepts what x-amz-content-sha256 may be.
func checkPayload(text string) error {
	switch text {
	case "", unsignedPayload, signedChunks, signedChunksTrailer, unsignedTrailer:
		return nil
	}
	var sum [sumBytes]byte
	if len(text) == 2*sumBytes {
		if _, err := hex.Decode(sum[:], []byte(text)); err == nil {
			return nil
		}
	}
	return s3err.InvalidArgument.Because("x-amz-content-sha256 must be UNSIGNED-PAYLOAD, %s, %s, %s, %s, %s or a valid sha256 value.",
		unsignedTrailer, signedChunks, signedChunksTrailer, "STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD", "STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD-TRAILER").
		With("ArgumentName", contentSHA256).With("ArgumentValue", strings.Clone(text))
}

func readClaims(c *request.Call, s *seal, length int64) (claims, error) {
	m := claims{size: length}
	switch s.payload {
	case "", unsignedPayload:
		// Some clients frame a body without saying so here. Frames must never be stored.
		m.framed = hasToken(c.Get("content-encoding"), "aws-chunked") && c.Get("x-amz-decoded-content-length") != ""
		m.trailer = m.framed
	case signedChunks, signedChunksTrailer:
		m.framed, m.signed, m.trailer = true, true, s.payload == signedChunksTrailer
		if s.key == nil {
			return m, s3err.InvalidRequest.Because("Anonymous requests don't support this x-amz-content-sha256 value. Please use UNSIGNED-PAYLOAD or STREAMING-UNSIGNED-PAYLOAD-TRAILER.")
		}
	case unsignedTrailer:
		m.framed, m.trailer = true, true
	default:
		m.sha256, _ = hex.DecodeString(s.payload) // checkPayload has seen it
	}
	if m.framed {
		if c.Op != request.PutObject && c.Op != request.UploadPart && c.Op != request.PostObject {
			return m, s3err.InvalidRequest.Because("The value of x-amz-content-sha256 header is invalid.")
		}
		var err error
		if m.size, err = strconv.ParseInt(c.Get("x-amz-decoded-content-length"), 10, 64); err != nil || m.size < 0 {
			return m, s3err.MissingContentLength.Detail("aws-chunked bodies need x-amz-decoded-content-length, the length of their content")
		}
	}
	if text, found := c.Lookup("content-md5"); found {
		var err error
		if m.md5, err = base64.StdEncoding.DecodeString(text); err != nil || len(m.md5) != checksum.MD5.Size() {
			return m, s3err.InvalidDigest.With("Content-MD5", strings.Clone(text))
		}
	}
	if c.Op == request.CompleteMultipartUpload {
		return m, nil // its checksums are the object's, not the body's
	}
	return m, m.readChecksum(c)
}

// isUnknownChecksum finds a checksum by an algorithm that is not known here. To store what can't be checked would be worse than an error.
func isUnknownChecksum(name string) bool {
	const prefix = "x-amz-checksum-"
	if len(name) <= len(prefix) || !strings.EqualFold(name[:len(prefix)], prefix) {
		return false
	}
	switch strings.ToLower(name[len(prefix):]) {
	case "algorithm", "mode", "type":
		return false
	}
	return true
}

// readChecksum finds the one checksum that a client may add, in the header or announced for the trailer.
//
// In a presigned link that of an empty body is ignored: SDKs sign it there, since they don't know yet
// what will be sent.
func (m *claims) readChecksum(c *request.Call) error {
	chosen := ""
	var malformed error
	for i := range c.Fields {
		f := &c.Fields[i]
		a := checksum.ByHeader(f.Name)
		switch {
		case f.InQuery && (a == 0 || f.Value == checksum.Encode(a.New().Sum(nil))):
		case a != 0:
			if m.algorithm != 0 {
				return SeveralChecksums()
			}
			m.algorithm = a
			m.sum, malformed = a.Decode(f.Value)
		case strings.EqualFold(f.Name, "x-amz-sdk-checksum-algorithm"):
			chosen = f.Value
		case isUnknownChecksum(f.Name):
			return s3err.InvalidRequest.Because("The algorithm type you specified in x-amz-checksum- header is invalid.").With("Header", strings.Clone(f.Name))
		}
	}
	if malformed != nil {
		return malformed
	}
	if name := c.Get("x-amz-trailer"); name != "" {
		a := checksum.ByHeader(strings.TrimSpace(name))
		switch {
		case a == 0:
			return s3err.InvalidRequest.Because("The value specified in the x-amz-trailer header is not supported")
		case !m.trailer:
			return s3err.InvalidRequest.Because("x-amz-trailer needs a body that is streamed with a trailer: see x-amz-content-sha256")
		case m.algorithm != 0:
			return SeveralChecksums()
		}
		m.algorithm = a
	}
	if chosen == "" {
		return nil
	}
	a, err := checksum.ByName(chosen)
	switch {
	case err != nil:
		return err
	case m.algorithm == 0:
		return s3err.InvalidRequest.Because("x-amz-sdk-checksum-algorithm specified, but no corresponding x-amz-checksum-* or x-amz-trailer headers were found.")
	case m.algorithm != a:
		return s3err.InvalidRequest.Because("Value for x-amz-sdk-checksum-algorithm header is invalid.")
	}
	return nil
}

// SeveralChecksums refuses a header with more than one.
func SeveralChecksums() error {
	return s3err.InvalidRequest.Because("Expecting a single x-amz-checksum- header. Multiple checksum Types are not allowed.")
}

// hasToken finds a word in a list with commas between.
func hasToken(list, word string) bool {
	for token := range strings.SplitSeq(list, ",") {
		if strings.EqualFold(strings.TrimSpace(token), word) {
			return true
		}
	}
	return false
}

// StoredEncoding is the Content-Encoding that belongs to an object: aws-chunked is taken off with the frames.
func StoredEncoding(field string) string {
	if !hasToken(field, "aws-chunked") {
		return field
	}
	var kept []string
	for token := range strings.SplitSeq(field, ",") {
		if token = strings.TrimSpace(token); token != "" && !strings.EqualFold(token, "aws-chunked") {
			kept = append(kept, token)
		}
	}
	return strings.Join(kept, ", ")
}
