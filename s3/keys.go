package s3

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"weed/internal/disk/vfs"
	"weed/internal/security/keyfile"
	"weed/s3/access"
	"weed/s3/signature"
)

// Keys says whose an access key is. It may be asked by many goroutines at once.
type Keys interface {
	signature.Keys
	// Of returns the identity of an access key, and for "" and an unknown one that of everybody.
	Of(accessKey string) *access.Identity
}

// Names are Keys that also find an identity by its name, for explanations.
type Names interface {
	// Named returns nil if no identity has the name, or if several with different rights may have it.
	Named(name string) *access.Identity
}

// A Key is an access key with its secret.
type Key struct {
	AccessKey string `json:"accessKey"`
	Secret    string `json:"secretKey"`
}

// ErrKeyFile says that the file of the first key holds none.
var ErrKeyFile = errors.New("it holds no access key: put it back, or remove it for a new key")

// ReadKey reads the first key from its file; ok is false if there is no such file.
func ReadKey(path string) (key Key, ok bool, err error) {
	text, err := keyfile.Text(path)
	if errors.Is(err, fs.ErrNotExist) {
		return key, false, nil
	}
	if err != nil {
		return key, false, err
	}
	written, err := keyfile.Parse(text, "")
	if err != nil {
		return key, false, fmt.Errorf("%s: %w", path, ErrKeyFile)
	}
	return Key{AccessKey: written.AccessKey, Secret: written.Secret}, true, nil
}

// MakeKey makes a first key and keeps it in a file that only this user can read. It never replaces one.
func MakeKey(path string) (Key, error) {
	// The forms that clients check for: 20 characters, and 40.
	key := Key{AccessKey: "WEED" + rand.Text()[:16], Secret: (rand.Text() + rand.Text())[:40]}
	text, err := json.Marshal(key)
	if err != nil {
		return key, err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return key, err
	}
	return key, vfs.PublishNew(path, 0o600, vfs.Content(append(text, '\n')))
}

// Save writes the key to a file that only this user can read, as lines that set the variables of S3 clients. It replaces an
// older file.
func (k Key) Save(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	return vfs.Publish(path, 0o600, vfs.Content(fmt.Appendf(nil, "AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n", k.AccessKey, k.Secret)))
}
