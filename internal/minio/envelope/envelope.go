// Package envelope encrypts and decrypts the bodies of MinIO's admin API, with the caller's secret key.
//
// A body is a salt of 32 bytes, one byte for the algorithms, a nonce of 8 bytes, and a stream in the format of secure-io/sio-go.
package envelope

import (
	"bytes"
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io"
	"slices"

	"github.com/secure-io/sio-go"
	"golang.org/x/crypto/argon2"
)

// The algorithms.
const (
	argon2AES = iota
	argon2ChaCha
	pbkdf2AES
)

const (
	saltBytes    = 32
	headerBytes  = saltBytes + 1 + 8
	tagBytes     = 16
	keyBytes     = 32
	pbkdf2Rounds = 8192
	argon2KiB    = 64 << 10
)

// ErrInvalid says that a body is damaged, or was encrypted with another secret key.
var ErrInvalid = errors.New("the body is not encrypted with the caller's secret key")

// An Opener decrypts bodies. It runs one Argon2id at a time, because each takes 64 MiB.
type Opener struct{ turn chan struct{} }

// NewOpener returns an Opener that many goroutines may use at once.
func NewOpener() *Opener { return &Opener{make(chan struct{}, 1)} }

// Open is expensive, so check the caller's rights first. Errors: ErrInvalid, and the error of ctx.
func (o *Opener) Open(ctx context.Context, secret string, body []byte) ([]byte, error) {
	if len(body) < headerBytes+tagBytes || body[saltBytes] > pbkdf2AES {
		return nil, ErrInvalid
	}
	if body[saltBytes] != pbkdf2AES {
		if err := o.awaitTurn(ctx); err != nil {
			return nil, err
		}
		defer func() { <-o.turn }()
	}
	stream, err := streamOf(secret, body[:headerBytes])
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(stream.DecryptReader(bytes.NewReader(body[headerBytes:]), body[saltBytes+1:headerBytes], nil))
	if err != nil {
		return nil, ErrInvalid
	}
	return text, nil
}

func (o *Opener) awaitTurn(ctx context.Context) error {
	select {
	case o.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// SealWithArgon2 is for clients that can't read what Seal writes. It is as expensive as Open, and takes turns with it.
func (o *Opener) SealWithArgon2(ctx context.Context, secret string, text []byte) ([]byte, error) {
	if err := o.awaitTurn(ctx); err != nil {
		return nil, err
	}
	defer func() { <-o.turn }()
	return seal(argon2AES, secret, text)
}

// Seal uses PBKDF2, which Go's client accepts, too. Argon2id would not protect the secret key better: a signature tests a guess faster than either.
func Seal(secret string, text []byte) ([]byte, error) { return seal(pbkdf2AES, secret, text) }

func seal(algorithm byte, secret string, text []byte) ([]byte, error) {
	header := make([]byte, headerBytes)
	rand.Read(header)
	header[saltBytes] = algorithm
	stream, err := streamOf(secret, header)
	if err != nil {
		return nil, err
	}
	sealed, err := io.ReadAll(stream.EncryptReader(bytes.NewReader(text), header[saltBytes+1:], nil))
	return slices.Concat(header, sealed), err
}

func streamOf(secret string, header []byte) (*sio.Stream, error) {
	salt := header[:saltBytes]
	if header[saltBytes] == pbkdf2AES {
		key, err := pbkdf2.Key(sha256.New, secret, salt, pbkdf2Rounds, keyBytes)
		if err != nil {
			return nil, err
		}
		return sio.AES_256_GCM.Stream(key)
	}
	key := argon2.IDKey([]byte(secret), salt, 1, argon2KiB, 4, keyBytes)
	if header[saltBytes] == argon2ChaCha {
		return sio.ChaCha20Poly1305.Stream(key)
	}
	return sio.AES_256_GCM.Stream(key)
}
