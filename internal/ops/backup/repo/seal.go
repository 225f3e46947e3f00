package repo

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/minio/crc64nvme"
	"golang.org/x/text/encoding/unicode"

	"weed/internal/text/plaintext"
)

const (
	magic       = "WEEDBK"
	headerBytes = len(magic) + 2
	keyIDBytes  = 8
	sumBytes    = 8
	minKeyBytes = 24
)

// The formats. Only a point or a draft with columns has columnsFormat, because releases up to 0.6.0 would take those for ordinary volumes.
// Only an incomplete point has lossFormat, because release 0.7.0 would verify and restore it with success.
const firstFormat, columnsFormat, lossFormat = 1, 2, 3

// The last byte of a header.
const (
	plain byte = iota
	encrypted
)

// Key encrypts a backup. A nil *Key only adds checksums.
type Key struct {
	root, id []byte
	misread  []*Key // only open files
}

// ParseKey takes the content of a key file. Blanks around it and a byte order mark do not count, and text may be in UTF-16.
func ParseKey(file []byte) (*Key, error) {
	text := file
	// A file of random bytes may begin like UTF-16, but is then no text.
	if decoded := plaintext.Decode(file); bytes.IndexByte(file, 0) >= 0 && isText(decoded, file) {
		text = decoded
	}
	if len(trimKey(text)) < minKeyBytes && len(trimKey(file)) < minKeyBytes {
		return nil, errors.New("the key is too short: create one with openssl rand -base64 32")
	}
	k := newKey(text)
	// Release 0.3.0 took the bytes of UTF-16 for the key. Its backups open with that file, and with the same text saved as UTF-8.
	k.misread = []*Key{newKey(file)}
	for _, end := range []string{"\r\n", "\n", ""} {
		saved, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(slices.Concat(trimKey(text), []byte(end))) // it replaces what is no text
		k.misread = append(k.misread, newKey(saved))
	}
	return k, nil
}

// isText reports whether a file was text in UTF-16. Random bytes decode to letters, too, but few of those are in ASCII.
func isText(decoded, file []byte) bool {
	return !bytes.ContainsAny(decoded, "\x00\ufffd") && len(decoded) < len(file)*3/4
}

func trimKey(file []byte) []byte { return bytes.TrimSpace(bytes.TrimPrefix(file, []byte("\ufeff"))) }

func newKey(text []byte) *Key {
	root, _ := hkdf.Extract(sha256.New, trimKey(text), []byte("weed backup")) // fails only in FIPS mode, for a short key
	k := &Key{root: root}
	k.id = k.derive("id")[:keyIDBytes]
	return k
}

func (k *Key) derive(purpose string) []byte {
	key, _ := hkdf.Expand(sha256.New, k.root, purpose, 32) // fails only for other lengths
	return key
}

// cipherOf returns the cipher of one file. So no file opens under another name.
func (k *Key) cipherOf(name string) cipher.AEAD {
	block, _ := aes.NewCipher(k.derive("file " + name)) // the length is right
	gcm, _ := cipher.NewGCMWithRandomNonce(block)       // the block is AES
	return gcm
}

func checksum(name string, content []byte) uint64 {
	return crc64nvme.Update(crc64nvme.Checksum([]byte(name)), content)
}

// seal appends a whole file to b.
func (k *Key) seal(b []byte, format byte, name string, content []byte) []byte {
	b = append(append(b, magic...), format)
	if k == nil {
		return binary.BigEndian.AppendUint64(append(append(b, plain), content...), checksum(name, content))
	}
	return k.cipherOf(name).Seal(append(append(b, encrypted), k.id...), nil, content, nil)
}

// open returns the content of a file, in the file's memory.
func (k *Key) open(name string, file []byte) ([]byte, error) {
	if len(file) < headerBytes+sumBytes || string(file[:len(magic)]) != magic || file[headerBytes-1] > encrypted {
		return nil, damaged(name, "has a damaged header")
	}
	switch kind, body := file[headerBytes-1], file[headerBytes:]; {
	case file[len(magic)] < firstFormat || file[len(magic)] > lossFormat:
		return nil, fmt.Errorf("%s has format %d, and this release reads the formats up to %d: upgrade weed", name, file[len(magic)], lossFormat)
	case k == nil && kind == encrypted:
		return nil, fmt.Errorf("%w: the backup is encrypted: give its key file", ErrKey)
	case k != nil && kind == plain:
		return nil, fmt.Errorf("%w: the backup is not encrypted: leave the key file out, or begin a backup in another place", ErrKey)
	case k == nil:
		content, sum := body[:len(body)-sumBytes], body[len(body)-sumBytes:]
		if checksum(name, content) == binary.BigEndian.Uint64(sum) {
			return content, nil
		}
	case !bytes.HasPrefix(body, k.id):
		if i := slices.IndexFunc(k.misread, func(old *Key) bool { return bytes.HasPrefix(body, old.id) }); i >= 0 {
			return k.misread[i].open(name, file)
		}
		return nil, fmt.Errorf("%w: the backup was encrypted with another key file", ErrKey)
	default:
		sealed := body[keyIDBytes:]
		if content, err := k.cipherOf(name).Open(sealed[:0], nil, sealed, nil); err == nil {
			return content, nil
		}
	}
	return nil, damaged(name, "does not match its checksum")
}
