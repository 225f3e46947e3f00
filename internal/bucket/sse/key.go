package sse

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
)

const (
	keyBytes   = 32
	tagBytes   = 16
	nonceBytes = 12
	idBytes    = 8
	// SaltBytes is the length of the salt of a stream.
	SaltBytes = 16

	envelopeFormat = 1
	envelopeHead   = 1 + idBytes + SaltBytes
)

// A root is a key from which other keys are derived. It never encrypts anything itself.
type root [keyBytes]byte

func newRoot() (k root) {
	_, _ = rand.Read(k[:]) // never fails
	return k
}

// derive is the expansion of HKDF for one block. No purpose is the prefix of another.
func (k *root) derive(purpose string, input []byte) root {
	mac := hmac.New(sha256.New, k[:])
	_, _ = mac.Write(append(append([]byte(purpose), input...), 1))
	return root(mac.Sum(nil))
}

func (k *root) aead(purpose string, salt []byte) cipher.AEAD {
	key := k.derive(purpose, salt)
	block, err := aes.NewCipher(key[:])
	if err != nil {
		panic(err) // only for keys of another length
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		panic(err) // only for other ciphers
	}
	return gcm
}

// seal appends a salt and the encrypted text to dst. The salt gives each text a key of its own, so the nonce can be zero, and one root
// can seal any number of texts.
func (k *root) seal(dst []byte, purpose string, text, about []byte) []byte {
	var salt [SaltBytes]byte
	_, _ = rand.Read(salt[:]) // never fails
	return k.aead(purpose, salt[:]).Seal(append(dst, salt[:]...), make([]byte, nonceBytes), text, about)
}

func (k *root) open(purpose string, sealed, about []byte) ([]byte, error) {
	if len(sealed) < SaltBytes {
		return nil, ErrDamaged
	}
	text, err := k.aead(purpose, sealed[:SaltBytes]).Open(nil, make([]byte, nonceBytes), sealed[SaltBytes:], about)
	if err != nil {
		return nil, ErrDamaged
	}
	return text, nil
}

// An Envelope is the key of an object, wrapped by a version of a named key. It is stored with the object.
type Envelope string

// Version returns the id of the version that has wrapped the key, or "" if the envelope is malformed.
func (e Envelope) Version() string {
	if len(e) < envelopeHead || e[0] != envelopeFormat {
		return ""
	}
	return hex.EncodeToString([]byte(e[1 : 1+idBytes]))
}

// Key is the key of one object.
type Key struct {
	own     root
	check   []byte // recognizes the client's key; empty in other modes than Customer
	content *root  // nil until the client's key is known
}

// newKey draws the key of an object, and wraps it.
func newKey(c Choice, id []byte, wrapper *root) (*Key, Envelope, error) {
	k := &Key{own: newRoot()}
	if c.Mode == Customer {
		if c.Customer == nil {
			return nil, "", ErrCustomerKeyNeeded
		}
		k.check = k.checkOf(c.Customer)
	}
	envelope := wrap(k.Export(), c.Mode, id, wrapper)
	k, err := k.Unlock(c.Customer)
	return k, envelope, err
}

func wrap(exported []byte, mode Mode, id []byte, wrapper *root) Envelope {
	return Envelope(wrapper.seal(append([]byte{envelopeFormat}, id...), "wrap", exported, []byte{byte(mode)}))
}

// Export returns the key in the clear, for Ring.Wrap at another site. In the mode Customer it opens no content without the client's key.
func (k *Key) Export() []byte { return append(k.own[:], k.check...) }

func (e Envelope) open(mode Mode, wrapper *root) (*Key, error) {
	text, err := wrapper.open("wrap", []byte(e[1+idBytes:]), []byte{byte(mode)})
	if err != nil || len(text) < keyBytes {
		return nil, fmt.Errorf("%w: the key of the object can't be unwrapped", ErrDamaged)
	}
	return &Key{own: root(text), check: text[keyBytes:]}, nil
}

func (k *Key) checkOf(customer *CustomerKey) []byte {
	check := k.own.derive("check", customer[:])
	return check[:tagBytes]
}

// Unlock returns the key in a form that can encrypt and decrypt contents. customer is nil in other modes than Customer.
// Errors: ErrCustomerKeyNeeded, ErrCustomerKeyWrong, ErrCustomerKeyUnused.
func (k *Key) Unlock(customer *CustomerKey) (*Key, error) {
	var input []byte
	switch {
	case customer == nil && len(k.check) > 0:
		return nil, ErrCustomerKeyNeeded
	case customer == nil:
	case len(k.check) == 0:
		return nil, ErrCustomerKeyUnused
	case !hmac.Equal(k.check, k.checkOf(customer)):
		return nil, ErrCustomerKeyWrong
	default:
		input = customer[:]
	}
	content := k.own.derive("content", input)
	return &Key{own: k.own, check: k.check, content: &content}, nil
}

// IsUnlocked reports whether Unlock has returned this key.
func (k *Key) IsUnlocked() bool { return k.content != nil }

// SealDigests encrypts the digests of a content, and binds them to about. A checksum would show a short content, and confirm a guess
// of any other.
func (k *Key) SealDigests(digests, about []byte) []byte {
	return k.own.seal(nil, "digests", digests, about)
}

// OpenDigests is the inverse of SealDigests. Errors: ErrDamaged.
func (k *Key) OpenDigests(sealed, about []byte) ([]byte, error) {
	return k.own.open("digests", sealed, about)
}

// MaskETag returns an ETag that is the same for the same content, and says nothing about the content.
func (k *Key) MaskETag(etag string) string {
	mask := k.own.derive("etag", []byte(etag))
	return hex.EncodeToString(mask[:16])
}
