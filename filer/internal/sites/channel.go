package sites

import (
	"bufio"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"

	"weed/internal/security/secret"
)

// A body between sites is a random salt, and then frames: a length in 4 bytes, and so many bytes of AES-256-GCM. The nonce is the number of
// the frame. The key is derived from the link's key, the direction and the salt, and for a response from the request's salt, too. So a proxy
// reads nothing and changes nothing, and a response belongs to one request.
const (
	saltBytes  = 16
	frameBytes = 64 << 10
)

var errForged = errors.New("the message was not sealed with the key of this link")

// channel is one direction of a link. fromIssuer says whether the calls come from the site that has made the key.
type channel struct {
	key        *secret.Secret
	fromIssuer bool
}

func (c channel) aead(request, response []byte) cipher.AEAD {
	purpose := "site calls to the issuer"
	if c.fromIssuer {
		purpose = "site calls from the issuer"
	}
	mac := hmac.New(sha256.New, c.key.Key(purpose))
	_, _ = mac.Write(request)
	_, _ = mac.Write(response)
	block, _ := aes.NewCipher(mac.Sum(nil)) // the key has a valid length
	gcm, _ := cipher.NewGCM(block)          // and the cipher is AES
	return gcm
}

func newSalt() []byte {
	salt := make([]byte, saltBytes)
	_, _ = rand.Read(salt) // never fails
	return salt
}

type frames struct {
	aead   cipher.AEAD
	number uint64
	buffer []byte
}

func (f *frames) nonce() []byte {
	f.number++
	return binary.BigEndian.AppendUint64(make([]byte, 4, 12), f.number)
}

type frameWriter struct {
	frames
	w io.Writer
}

// sealer returns a writer that the caller has to flush. head goes out with the first frame.
func sealer(w io.Writer, head []byte, aead cipher.AEAD) *bufio.Writer {
	return bufio.NewWriterSize(&frameWriter{frames{aead: aead, buffer: append([]byte{}, head...)}, w}, frameBytes)
}

func (f *frameWriter) Write(p []byte) (n int, _ error) {
	for n < len(p) {
		plain := p[n:min(len(p), n+frameBytes)]
		f.buffer = f.aead.Seal(binary.BigEndian.AppendUint32(f.buffer, uint32(len(plain)+f.aead.Overhead())), f.nonce(), plain, nil)
		if _, err := f.w.Write(f.buffer); err != nil {
			return n, err
		}
		f.buffer, n = f.buffer[:0], n+len(plain)
	}
	return n, nil
}

// frameReader never returns io.EOF: what it carries knows its own end.
type frameReader struct {
	frames
	r     io.Reader
	plain []byte
	err   error
}

func (f *frameReader) Read(p []byte) (int, error) {
	if len(f.plain) == 0 && f.err == nil {
		f.err = f.fill()
	}
	n := copy(p, f.plain)
	f.plain = f.plain[n:]
	return n, f.err
}

func (f *frameReader) fill() (err error) {
	var length [4]byte
	if _, err := io.ReadFull(f.r, length[:]); err != nil {
		return noEOF(err)
	}
	n := int(binary.BigEndian.Uint32(length[:]))
	if n <= f.aead.Overhead() || n > frameBytes+f.aead.Overhead() {
		return errForged
	}
	if cap(f.buffer) < n {
		f.buffer = make([]byte, n)
	}
	if _, err := io.ReadFull(f.r, f.buffer[:n]); err != nil {
		return noEOF(err)
	}
	if f.plain, err = f.aead.Open(f.buffer[:0], f.nonce(), f.buffer[:n], nil); err != nil {
		return errForged
	}
	return nil
}
