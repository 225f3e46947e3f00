package signature

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io"
	"math"
	"strconv"

	"weed/internal/task/lanes"
	"weed/s3/checksum"
	"weed/s3/request"
	"weed/s3/s3err"
)

// A Body reads the content of a request, without frames. It ends with io.EOF only when everything that was claimed of it
// is true, but see ForStore and DeferSHA256. Close must be called; it does not touch the reader below.
type Body struct {
	claims claims
	src    io.Reader        // of content
	chunks *chunks          // the same when it is framed
	want   checksum.Set     // to compute
	digest *checksum.Digest // nil before the first Read
	read   int64

	forStore bool
	deferred *lanes.Stream // the SHA-256, if the store computes it

	least, most int64
	err         error // how it ended: io.EOF after all checks
}

func newBody(c *request.Call, s *seal, src io.Reader, length int64, want checksum.Set) (*Body, error) {
	m, err := readClaims(c, s, length)
	if err != nil {
		return nil, err
	}
	want |= checksum.SetOf(m.algorithm)
	b := &Body{claims: m, src: src, want: want, most: math.MaxInt64}
	if m.framed {
		b.chunks = newChunks(src, s, &b.claims)
		b.src = b.chunks
	}
	return b, nil
}

// Chosen is the algorithm of the checksum that the client sends, or 0.
func (b *Body) Chosen() checksum.Algorithm { return b.claims.algorithm }

// Limit sets the bytes that the content must have at least, and may have at most.
func (b *Body) Limit(least, most int64) { b.least, b.most = least, most }

// Want adds algorithms to those that are computed, such as that of the upload that a part belongs to. It must come before
// the first Read.
func (b *Body) Want(more checksum.Set) { b.want |= more }

// ForStore is for a reader that computes the content's MD5 anyway, so that Content-MD5 does not cost a second one. It must come before
// the first Read. The reader then calls finish with that MD5 in hex, in place of Finish, before it keeps anything.
func (b *Body) ForStore() (finish func(md5 string) (Sums, error)) {
	claimed := b.claims.md5
	b.claims.md5, b.forStore = nil, true
	return func(md5 string) (Sums, error) {
		sums, err := b.Finish()
		if err == nil && claimed != nil {
			got, _ := hex.DecodeString(md5) // what is not hex does not match
			err = checkMD5(claimed, got)
		}
		return sums, err
	}
}

// DeferSHA256 leaves the SHA-256 of the signature to the store, which adds the content to the stream. Then no digest is checked before
// finish. It returns nil without ForStore, after the first Read, and if there is nothing to leave.
func (b *Body) DeferSHA256(pool *lanes.Pool) *lanes.Stream {
	if !b.forStore || b.digest != nil || b.claims.sha256 == nil || b.want.Has(checksum.SHA256) {
		return nil
	}
	b.deferred = pool.New()
	return b.deferred
}

func checkMD5(claimed, got []byte) error {
	if bytes.Equal(got, claimed) {
		return nil
	}
	return s3err.BadDigest.With("ExpectedDigest", hex.EncodeToString(claimed)).With("CalculatedDigest", checksum.Encode(got))
}

// Size is the length of the content, or -1 when it is not known before the end.
func (b *Body) Size() int64 { return b.claims.size }

// Algorithm is that of the checksum which the client sends, 0 for none.
func (b *Body) Algorithm() checksum.Algorithm { return b.claims.algorithm }

// Read reads content. Errors of the reader below are passed on as they are.
func (b *Body) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	if b.digest == nil {
		if b.claims.md5 != nil {
			b.want |= checksum.SetOf(checksum.MD5)
		}
		if b.claims.sha256 != nil && b.deferred == nil {
			b.want |= checksum.SetOf(checksum.SHA256)
		}
		b.digest = checksum.NewDigest(b.want)
	}
	n, err := b.src.Read(p)
	if b.read += int64(n); b.claims.size >= 0 && b.read > b.claims.size {
		b.err = wrongLength()
		return 0, b.err
	}
	if b.read > b.most {
		b.err = s3err.EntityTooLarge.For("the limit is %d bytes", b.most).With("MaxSizeAllowed", strconv.FormatInt(b.most, 10))
		return 0, b.err
	}
	_, _ = b.digest.Write(p[:n])
	switch {
	case err == io.EOF:
		b.err = b.check()
	case errors.Is(err, io.ErrUnexpectedEOF):
		b.err = incomplete()
	default:
		b.err = err
	}
	return n, b.err
}

func incomplete() error { return s3err.IncompleteBody }

func wrongLength() error {
	return s3err.IncompleteBody.Because("You did not provide the number of bytes specified by the Content-Length HTTP header")
}

// check returns io.EOF when the content is what was claimed.
func (b *Body) check() error {
	m := &b.claims
	if m.size >= 0 && b.read != m.size {
		return wrongLength()
	}
	if b.read < b.least {
		return s3err.EntityTooSmall.For("the least is %d bytes", b.least).With("ProposedSize", strconv.FormatInt(b.read, 10)).With("MinSizeAllowed", strconv.FormatInt(b.least, 10))
	}
	if b.deferred == nil {
		if err := b.checkDigests(b.digest.Sum(checksum.SHA256)); err != nil {
			return err
		}
	}
	return io.EOF
}

// checkDigests compares all that were claimed. The SHA-256 comes first, whoever has computed it: a damaged body has one error.
func (b *Body) checkDigests(sha256 []byte) error {
	m := &b.claims
	if m.sha256 != nil && !bytes.Equal(sha256, m.sha256) {
		return s3err.XAmzContentSHA256Mismatch.With("ClientComputedContentSHA256", hex.EncodeToString(m.sha256)).
			With("S3ComputedContentSHA256", hex.EncodeToString(sha256))
	}
	if m.md5 != nil {
		if err := checkMD5(m.md5, b.digest.Sum(checksum.MD5)); err != nil {
			return err
		}
	}
	if m.algorithm != 0 && !bytes.Equal(b.digest.Sum(m.algorithm), m.sum) {
		return s3err.BadDigest.Because("The %s you specified did not match the calculated checksum.", m.algorithm.Name())
	}
	return nil
}

// Close gives back the memory of the frames.
func (b *Body) Close() {
	if b == nil {
		return
	}
	if b.err == nil {
		b.err = errClosed
	}
	if b.chunks != nil {
		b.chunks.release()
	}
}

var errClosed = errors.New("the body was closed before its end")

// Sums are the checksums of a body that was read to its end and found right.
type Sums struct {
	Size      int64
	Algorithm checksum.Algorithm // that the client chose, or 0
	digest    *checksum.Digest
}

// Of returns the checksum of an algorithm that Open was asked for, or that the client chose.
func (s Sums) Of(a checksum.Algorithm) []byte { return s.digest.Sum(a) }

// Finish returns the checksums after the content was read, and otherwise the error that stands against storing it. A reader
// that knows the size and stopped there need not have seen io.EOF.
func (b *Body) Finish() (Sums, error) {
	if b.err == nil {
		var more [1]byte
		if n, _ := io.ReadFull(b, more[:]); n > 0 {
			return Sums{}, errors.New("the body was not read to its end")
		}
	}
	if b.err != io.EOF {
		return Sums{}, b.err
	}
	if b.deferred != nil {
		if err := b.checkDigests(b.deferred.Sum()); err != nil {
			return Sums{}, err
		}
	}
	return Sums{Size: b.read, Algorithm: b.claims.algorithm, digest: b.digest}, nil
}
