package sse

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/security/secret"
	"weed/internal/task/retry"
)

const (
	// Setting is the name of the ring in the store.
	Setting = "encryption"
	// ringLife is how long a change that another server makes may go unseen.
	ringLife = time.Second
)

// Settings is the part of a store.Store that keeps a ring.
type Settings interface {
	Setting(ctx context.Context, name string) ([]byte, store.Version, error)
	SetSetting(ctx context.Context, name string, was store.Version, value []byte) (store.Version, error)
}

// Ring is the named keys of a metadata store. All methods may be called from several goroutines, and on several servers.
type Ring struct {
	settings Settings
	secret   func() *secret.Secret

	reading chan struct{} // held during a read, so that an older state never replaces a newer one
	last    atomic.Pointer[reading]
}

// reading is the result of one read of the store.
type reading struct {
	*state
	began time.Time
}

// state is one version of the document, as one secret opens it. Nobody changes it.
type state struct {
	*document
	stored store.Version
	secret *secret.Secret
	byID   map[string]keyVersion
}

type keyVersion struct {
	key  *namedKey
	open func() (*root, error)
}

// NewRing returns the ring of a store. It touches nothing. current returns the cluster's secret as it is now, or nil if there is none.
func NewRing(settings Settings, current func() *secret.Secret) *Ring {
	return &Ring{settings: settings, secret: current, reading: make(chan struct{}, 1)}
}

// since returns a state that was read after a time.
func (r *Ring) since(ctx context.Context, t time.Time) (*state, error) {
	if last := r.last.Load(); last != nil && last.began.After(t) {
		return last.state, nil
	}
	select {
	case r.reading <- struct{}{}:
		defer func() { <-r.reading }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	last := r.last.Load()
	if last != nil && last.began.After(t) {
		return last.state, nil
	}
	next, s := &reading{began: time.Now()}, r.secret()
	text, stored, err := r.settings.Setting(ctx, Setting)
	if err != nil {
		return nil, err
	}
	if last != nil && last.stored == stored && last.secret == s {
		next.state = last.state
	} else {
		d, err := parseDocument(text)
		if err != nil {
			return nil, err
		}
		next.state = &state{document: d, stored: stored, secret: s, byID: make(map[string]keyVersion)}
		for k, v := range d.versions {
			next.byID[v.ID] = keyVersion{k, sync.OnceValues(func() (*root, error) { return v.open(s) })}
		}
	}
	r.last.Store(next)
	return next.state, nil
}

// ask puts a question to a recent state. If that fails, the cause may be a stale state: then it asks a state that was read after asked.
func (r *Ring) ask(ctx context.Context, asked time.Time, question func(*state) error) error {
	s, err := r.since(ctx, asked.Add(-ringLife))
	if err != nil || question(s) == nil {
		return err
	}
	if s, err = r.since(ctx, asked); err != nil {
		return err
	}
	return question(s)
}

// Refresh reads the store. Later calls see all changes that were made before it.
func (r *Ring) Refresh(ctx context.Context) error {
	_, err := r.since(ctx, time.Now())
	return err
}

// change stores what edit makes of the document. edit is called again when somebody else was faster.
func (r *Ring) change(ctx context.Context, edit func(*document, *secret.Secret) error) error {
	s := r.secret()
	if s == nil {
		return ErrNoSecret
	}
	return retry.While(func(err error) bool { return errors.Is(err, store.ErrConflict) }, func() error {
		text, stored, err := r.settings.Setting(ctx, Setting)
		if err != nil {
			return err
		}
		d, err := parseDocument(text)
		if err != nil {
			return err
		}
		if err := edit(d, s); err != nil {
			return err
		}
		if d.count() > maxVersions {
			return ErrFull
		}
		next, err := json.Marshal(d)
		if err != nil || string(next) == string(text) || len(d.Keys) == 0 && stored == 0 {
			return err
		}
		if _, err = r.settings.SetSetting(ctx, Setting, stored, next); err != nil {
			return err
		}
		return r.Refresh(ctx)
	})
}

// NewKey draws the key of a new object. The key is unlocked. Errors: ErrNoSecret, ErrSecret, ErrNoKey, ErrDeleting.
func (r *Ring) NewKey(ctx context.Context, c Choice) (key *Key, envelope Envelope, err error) {
	err = r.withWrapper(ctx, c, func(id []byte, wrapper *root) (err error) {
		key, envelope, err = newKey(c, id, wrapper)
		return err
	})
	return key, envelope, err
}

// Wrap is NewKey for the result of Key.Export. Errors: also ErrDamaged.
func (r *Ring) Wrap(ctx context.Context, c Choice, exported []byte) (envelope Envelope, err error) {
	if len(exported) != keyBytes && len(exported) != keyBytes+tagBytes {
		return "", fmt.Errorf("%w: the key of the object has %d bytes", ErrDamaged, len(exported))
	}
	err = r.withWrapper(ctx, c, func(id []byte, wrapper *root) error {
		envelope = wrap(exported, c.Mode, id, wrapper)
		return nil
	})
	return envelope, err
}

// withWrapper calls use with the current version of the named key that a choice needs.
func (r *Ring) withWrapper(ctx context.Context, c Choice, use func(id []byte, wrapper *root) error) (err error) {
	if r.secret() == nil {
		return ErrNoSecret
	}
	name := DefaultKey
	if c.Mode == KMS {
		name = c.Key
	}
	draw := func(s *state) error {
		k, err := s.existing(name)
		if err != nil {
			return err
		}
		if k.Deleting != "" {
			return k.deleting()
		}
		wrapper, err := s.byID[k.current().ID].open()
		if err == nil {
			id, _ := hex.DecodeString(k.current().ID) // parseDocument has checked it
			err = use(id, wrapper)
		}
		return err
	}
	if err = r.ask(ctx, time.Now(), draw); errors.Is(err, ErrNoKey) && name == DefaultKey {
		if err = r.change(ctx, func(d *document, s *secret.Secret) error { return d.proveShared(s, time.Now()) }); err == nil {
			err = r.ask(ctx, time.Now(), draw)
		}
	}
	return err
}

func (k *namedKey) deleting() error {
	return fmt.Errorf("%s: %w. If that was interrupted, run s3.kms.delete again, or keep the key with s3.kms.rotate", k.Name, ErrDeleting)
}

var errDeleted = fmt.Errorf("%w: the key of this object was deleted, or was not loaded with the object", ErrNoKey)

// Open unwraps the key of an object. read is a time after the envelope was read. With the same time for all objects of a listing,
// missing keys cost one read of the store. Errors: ErrNoSecret, ErrSecret, ErrNoKey, ErrDamaged.
func (r *Ring) Open(ctx context.Context, mode Mode, envelope Envelope, read time.Time) (key *Key, err error) {
	id := envelope.Version()
	if id == "" {
		return nil, fmt.Errorf("%w: the key of the object has an unknown format", ErrDamaged)
	}
	err = r.ask(ctx, read, func(s *state) error {
		v, ok := s.byID[id]
		if !ok {
			return errDeleted
		}
		wrapper, err := v.open()
		if err == nil {
			key, err = envelope.open(mode, wrapper)
		}
		return err
	})
	return key, err
}

// Keeps returns nil if the key that has wrapped an envelope exists, and is not being deleted. Errors: ErrNoKey, ErrDeleting.
func (r *Ring) Keeps(ctx context.Context, envelope Envelope) error {
	return r.ask(ctx, time.Now(), func(s *state) error {
		switch v, ok := s.byID[envelope.Version()]; {
		case !ok:
			return errDeleted
		case v.key.Deleting != "":
			return v.key.deleting()
		}
		return nil
	})
}

// IsLasting reports whether an error of Open would come again, because it is about the keys and not about the store.
func IsLasting(err error) bool {
	return errors.Is(err, ErrNoSecret) || errors.Is(err, ErrSecret) || errors.Is(err, ErrNoKey) || errors.Is(err, ErrDamaged)
}

// Secret returns the cluster's secret as it is now, or nil.
func (r *Ring) Secret() *secret.Secret { return r.secret() }
