// Package secret is the secret of a cluster: 32 random bytes that its gateways, its shells and whoever else needs to be
// trusted have in a file or in their environment. Masters need not have it: what they keep for others is sealed with it.
//
// It owns the text and the file of the secret, the keys that are derived from it, and sealed records. It refuses to be
// used as a key itself: each purpose has a key of its own, from which neither the secret nor another key can be computed.
//
//	s, made, err := secret.ReadOrMake("data/cluster.secret")
//	sealed := s.Seal("s3 key", plain, about)      // about is not hidden, but belongs to it
//	plain, err := s.Open("s3 key", sealed, about) // ErrOther, ErrBroken
//	key := s.Key("requests between servers")      // 32 bytes, for HMAC and the like
//
// # Formats
//
//	text    "weed-secret-1-", then in base32 (RFC 4648, lower case, unpadded): 32 bytes of secret, 4 bytes of its SHA-256
//	file    the text and a line feed, mode 0600. While a secret is replaced there are several, one a line: see Secret.All.
//	        Empty lines, and those that begin with #, mean nothing
//	sealed  version u8 = 1, id of the secret 8 bytes, nonce 12 bytes, then AES-256-GCM of the content with its tag of 16 bytes.
//	        Authenticated with it: the version, the id, and what it is about
//	keys    HKDF with SHA-256 and no salt. Info is "weed " and the purpose; for a sealing key "weed seal " and the purpose
package secret

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
)

var (
	// ErrMalformed says that a text is no secret.
	ErrMalformed = errors.New("this is not a cluster secret: \"weed secret\" creates one")
	// ErrNewer says that a secret or a sealed record is of a form that this program does not know.
	ErrNewer = errors.New("this was created by a later release of weed")
	// ErrOther says that a record was sealed with another secret.
	ErrOther = errors.New("this was sealed with another secret")
	// ErrBroken says that a sealed record, or what it is about, was changed.
	ErrBroken = errors.New("this is not what was sealed")
)

const (
	textPrefix = "weed-secret-"
	version    = 1
	rootBytes  = 32
	sumBytes   = 4
	idBytes    = 8
	headBytes  = 1 + idBytes // of a sealed record
)

var encoding = base32.StdEncoding.WithPadding(base32.NoPadding)

// Secret is the secret of a cluster. It prints as its id only.
type Secret struct {
	root   [rootBytes]byte
	id     [idBytes]byte
	others []*Secret // which are accepted, too
}

// All returns the secret and the others that its text has beside it. The first seals and signs, all of them open and
// are accepted: that is how a cluster gets another secret without a stop.
func (s *Secret) All() []*Secret { return append([]*Secret{s}, s.others...) }

// New draws a secret.
func New() *Secret {
	var root [rootBytes]byte
	_, _ = rand.Read(root[:]) // never fails
	return of(root)
}

func of(root [rootBytes]byte) *Secret {
	s := &Secret{root: root}
	copy(s.id[:], s.derive("id", idBytes))
	return s
}

// maxSecrets bounds the lines of a text: two are enough to replace a secret by another.
const maxSecrets = 16

// Parse reads the text of a secret, or of several, each on its line; blanks around it do not matter. Errors: ErrMalformed,
// ErrNewer.
func Parse(text string) (*Secret, error) {
	var all []*Secret
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		s, err := parseLine(line)
		switch {
		case err == nil && len(all) == maxSecrets:
			err = fmt.Errorf("%w: more than %d of them", ErrMalformed, maxSecrets)
		case err != nil && len(all) > 0:
			err = fmt.Errorf("after the first: %w", err)
		}
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	if len(all) == 0 {
		return nil, ErrMalformed
	}
	all[0].others = all[1:]
	return all[0], nil
}

func parseLine(text string) (*Secret, error) {
	rest, ok := strings.CutPrefix(text, textPrefix)
	number, digits, whole := strings.Cut(rest, "-")
	if !ok || !whole {
		return nil, ErrMalformed
	}
	if number != "1" {
		return nil, ErrNewer
	}
	b, err := encoding.DecodeString(strings.ToUpper(digits))
	if err != nil || len(b) != rootBytes+sumBytes {
		return nil, fmt.Errorf("%w: a part of it is missing, or there is too much", ErrMalformed)
	}
	s := of([rootBytes]byte(b[:rootBytes]))
	if s.Text() != textPrefix+number+"-"+strings.ToLower(digits) { // the sum at its end is another one
		return nil, fmt.Errorf("%w: a character of it is wrong", ErrMalformed)
	}
	return s, nil
}

// Text returns the secret as Parse reads it, without the others.
func (s *Secret) Text() string {
	sum := sha256.Sum256(s.root[:])
	return fmt.Sprint(textPrefix, version, "-", strings.ToLower(encoding.EncodeToString(append(s.root[:], sum[:sumBytes]...))))
}

// ID tells secrets apart, and nothing about them: 16 hex digits.
func (s *Secret) ID() string { return hex.EncodeToString(s.id[:]) }

// Format implements fmt.Formatter, so that no log has the secret.
func (s *Secret) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, "secret "+s.ID()) }

// Key returns the key of 32 bytes for a purpose.
func (s *Secret) Key(purpose string) []byte { return s.derive(purpose, sha256.Size) }

func (s *Secret) derive(info string, length int) []byte {
	key, err := hkdf.Key(sha256.New, s.root[:], nil, "weed "+info, length)
	if err != nil {
		panic(err) // only for lengths that nobody asks for
	}
	return key
}

// Seal hides content, and binds it to what it is about. Up to 2^32 records may be sealed for one purpose.
func (s *Secret) Seal(purpose string, content, about []byte) []byte {
	sealed := append([]byte{version}, s.id[:]...)
	return s.sealer(purpose).Seal(sealed, nil, content, append(sealed[:headBytes:headBytes], about...))
}

// HasSealed reports whether a record names this secret, and not one of the others.
func (s *Secret) HasSealed(sealed []byte) bool {
	return len(sealed) >= headBytes && bytes.Equal(sealed[1:headBytes], s.id[:])
}

// Open returns what Seal was given, if purpose and about are the same. Errors: ErrOther, ErrBroken, ErrNewer.
func (s *Secret) Open(purpose string, sealed, about []byte) ([]byte, error) {
	switch {
	case len(sealed) > 0 && sealed[0] != version:
		return nil, ErrNewer
	case len(sealed) < headBytes:
		return nil, ErrBroken
	case !bytes.Equal(sealed[1:headBytes], s.id[:]):
		for _, other := range s.others {
			if bytes.Equal(sealed[1:headBytes], other.id[:]) {
				return other.Open(purpose, sealed, about)
			}
		}
		return nil, fmt.Errorf("%w: its id is %x, the id of the local secret is %s", ErrOther, sealed[1:headBytes], s.ID())
	}
	content, err := s.sealer(purpose).Open(nil, nil, sealed[headBytes:], append(sealed[:headBytes:headBytes], about...))
	if err != nil {
		return nil, ErrBroken
	}
	return content, nil
}

func (s *Secret) sealer(purpose string) cipher.AEAD {
	block, err := aes.NewCipher(s.derive("seal "+purpose, 32))
	if err != nil {
		panic(err) // only for keys of another length
	}
	sealer, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) // only for other ciphers
	}
	return sealer
}

// SealerID returns the ID of the secret that has sealed a record, or "" if that is no sealed record.
func SealerID(sealed []byte) string {
	if len(sealed) < headBytes || sealed[0] != version {
		return ""
	}
	return hex.EncodeToString(sealed[1:headBytes])
}
