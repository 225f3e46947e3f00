package sse

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"weed/internal/security/secret"
)

const (
	documentFormat = 1
	// maxVersions bounds the document, which a gateway reads once a second while it encrypts.
	maxVersions = 2000
	sealPurpose = "s3 encryption key"
)

// document is the stored form of a ring.
type document struct {
	Format int        `json:"format"`
	Keys   []namedKey `json:"keys"`
}

type namedKey struct {
	Name     string    `json:"name"`
	Versions []version `json:"versions"`           // at least one. The last wraps new keys
	Deleting string    `json:"deleting,omitempty"` // the token of a deletion in progress
}

type version struct {
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	Sealed  [][]byte  `json:"sealed"` // one copy for each secret: there are several while the secret changes
}

func parseDocument(text []byte) (*document, error) {
	if len(text) == 0 {
		return &document{Format: documentFormat}, nil
	}
	d := &document{}
	err := json.Unmarshal(text, d)
	if err == nil && d.Format != documentFormat {
		err = fmt.Errorf("this release does not know their format %d", d.Format)
	}
	for i := 0; i < len(d.Keys) && err == nil; i++ {
		err = d.Keys[i].check()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: the encryption keys can't be read: %v", ErrDamaged, err)
	}
	return d, nil
}

func (k *namedKey) check() error {
	if len(k.Versions) == 0 {
		return errors.New("a key has no version")
	}
	for _, v := range k.Versions {
		if id, err := hex.DecodeString(v.ID); err != nil || len(id) != idBytes || len(v.Sealed) == 0 {
			return errors.New("a version of a key is malformed")
		}
	}
	return CheckName(k.Name)
}

func (d *document) key(name string) *namedKey {
	if i := slices.IndexFunc(d.Keys, func(k namedKey) bool { return k.Name == name }); i >= 0 {
		return &d.Keys[i]
	}
	return nil
}

// existing is key with ErrNoKey.
func (d *document) existing(name string) (*namedKey, error) {
	if k := d.key(name); k != nil {
		return k, nil
	}
	return nil, fmt.Errorf("%.80q: %w: s3.kms.list in the shell shows the keys, and s3.kms.create adds one", name, ErrNoKey)
}

// versions yields the versions of all keys.
func (d *document) versions(yield func(*namedKey, *version) bool) {
	for i := range d.Keys {
		for j := range d.Keys[i].Versions {
			if !yield(&d.Keys[i], &d.Keys[i].Versions[j]) {
				return
			}
		}
	}
}

func (d *document) count() (n int) {
	for i := range d.Keys {
		n += len(d.Keys[i].Versions)
	}
	return n
}

// addVersion gives a key a new version, and creates the key if it is missing.
func (d *document) addVersion(name string, s *secret.Secret, now time.Time) {
	if d.key(name) == nil {
		d.Keys = append(d.Keys, namedKey{Name: name})
	}
	k, id, material := d.key(name), newRoot(), newRoot()
	v := version{ID: hex.EncodeToString(id[:idBytes]), Created: now.UTC().Truncate(time.Second)}
	v.Sealed = [][]byte{v.seal(s, &material)}
	k.Versions = append(k.Versions, v)
}

// proveShared makes sure that s is the secret of the other servers, because it opens the default key. It creates that key if it is missing.
func (d *document) proveShared(s *secret.Secret, now time.Time) error {
	k := d.key(DefaultKey)
	if k == nil {
		d.addVersion(DefaultKey, s, now)
		return nil
	}
	_, err := k.current().open(s)
	return err
}

func (k *namedKey) current() *version { return &k.Versions[len(k.Versions)-1] }

func (v *version) seal(s *secret.Secret, material *root) []byte {
	return s.Seal(sealPurpose, material[:], []byte(v.ID))
}

// open returns the key. Errors: ErrNoSecret, ErrSecret.
func (v *version) open(s *secret.Secret) (_ *root, err error) {
	if s == nil {
		return nil, ErrNoSecret
	}
	for _, sealed := range v.Sealed {
		var material []byte
		if material, err = s.Open(sealPurpose, sealed, []byte(v.ID)); err == nil && len(material) == keyBytes {
			return (*root)(material), nil
		}
	}
	return nil, fmt.Errorf("%w (%v)", ErrSecret, err)
}
