package sse

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"weed/internal/security/secret"
	"weed/internal/task/pause"
)

var (
	// ErrDefault refuses the deletion of the default key.
	ErrDefault = errors.New("the default encryption key can't be deleted")
	// ErrOtherSecret says that Reseal was asked for another secret than the server's first.
	ErrOtherSecret = errors.New("the server has another first secret: change its secret file, and restart a server that has no -secretFile")
)

// Info describes a named key.
type Info struct {
	Name             string
	Versions         []string // their ids
	Unreadable       int      // versions that the secret does not open
	Created, Rotated time.Time
	Deleting         bool
}

func (s *state) info(k *namedKey) Info {
	info := Info{Name: k.Name, Created: k.Versions[0].Created, Rotated: k.current().Created, Deleting: k.Deleting != ""}
	for _, v := range k.Versions {
		info.Versions = append(info.Versions, v.ID)
		if _, err := s.byID[v.ID].open(); err != nil {
			info.Unreadable++
		}
	}
	return info
}

// List returns all keys in the order of their names.
func (r *Ring) List(ctx context.Context) (list []Info, err error) {
	s, err := r.since(ctx, time.Now())
	if err != nil {
		return nil, err
	}
	for i := range s.Keys {
		list = append(list, s.info(&s.Keys[i]))
	}
	slices.SortFunc(list, func(a, b Info) int { return strings.Compare(a.Name, b.Name) })
	return list, nil
}

// Find returns one key. Errors: ErrNoKey.
func (r *Ring) Find(ctx context.Context, name string) (Info, error) {
	s, err := r.since(ctx, time.Now())
	if err != nil {
		return Info{}, err
	}
	k, err := s.existing(name)
	if err != nil {
		return Info{}, err
	}
	return s.info(k), nil
}

// Create adds a named key. Errors: ErrName, ErrExists, ErrFull, ErrNoSecret, ErrSecret.
func (r *Ring) Create(ctx context.Context, name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	return r.change(ctx, func(d *document, s *secret.Secret) error {
		if d.key(name) != nil {
			return fmt.Errorf("%s: %w", name, ErrExists)
		}
		err := d.proveShared(s, time.Now())
		if err == nil && name != DefaultKey {
			d.addVersion(name, s, time.Now())
		}
		return err
	})
}

// Rotate gives a key a new version, which wraps the keys of new objects. The older versions stay for the older objects. A deletion
// in progress fails. With secretLost the secret need not open the key. Errors: ErrNoKey, ErrFull, ErrNoSecret, ErrSecret.
func (r *Ring) Rotate(ctx context.Context, name string, secretLost bool) error {
	return r.change(ctx, func(d *document, s *secret.Secret) error {
		if name == DefaultKey && d.key(name) == nil {
			return d.proveShared(s, time.Now())
		}
		k, err := d.existing(name)
		if err == nil && !secretLost { // a server with a wrong secret must not add a version that the others can't open
			_, err = k.current().open(s)
		}
		if err == nil {
			k.Deleting = ""
			d.addVersion(name, s, time.Now())
		}
		return err
	})
}

// Delete deletes a key for good, if may allows it. While may runs, NewKey and Keeps refuse the key. Errors: ErrDefault, ErrNoKey,
// and those of may.
func (r *Ring) Delete(ctx context.Context, name string, may func() error) error {
	if name == DefaultKey {
		return ErrDefault
	}
	token := rand.Text()
	err := r.change(ctx, func(d *document, _ *secret.Secret) error {
		k, err := d.existing(name)
		if err == nil {
			k.Deleting = token
		}
		return err
	})
	if err != nil {
		return err
	}
	refusal := may()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second) // the mark has to go even if the client has left
	defer cancel()
	return errors.Join(refusal, r.change(ctx, func(d *document, _ *secret.Secret) error {
		switch k := d.key(name); {
		case k == nil || k.Deleting != token: // the key may have been in use again meanwhile
			return fmt.Errorf("somebody else has changed the key %s meanwhile: try again", name)
		case refusal != nil:
			k.Deleting = ""
		default:
			d.Keys = slices.DeleteFunc(d.Keys, func(k namedKey) bool { return k.Name == name })
		}
		return nil
	}))
}

// Reseal leaves only the copies that the first secret has sealed, so that the other secrets open nothing any more. first is the id that
// the caller expects this secret to have. It returns how many versions it has changed. Errors: ErrNoSecret, ErrOtherSecret.
func (r *Ring) Reseal(ctx context.Context, first string) (changed int, err error) {
	err = r.change(ctx, func(d *document, s *secret.Secret) error {
		if changed = 0; s.ID() != first {
			return fmt.Errorf("%w (its id is %s, and not %.16s)", ErrOtherSecret, s.ID(), first)
		}
		for _, v := range d.versions {
			if material, err := v.open(s); err == nil && (len(v.Sealed) > 1 || !s.HasSealed(v.Sealed[0])) {
				v.Sealed, changed = [][]byte{v.seal(s, material)}, changed+1
			}
		}
		return nil
	})
	return changed, err
}

// Export returns the stored ring, or nil if there is none. Its keys are sealed with the secret.
func (r *Ring) Export(ctx context.Context) (json.RawMessage, error) {
	text, _, err := r.settings.Setting(ctx, Setting)
	return text, err
}

// Import adds the versions of an exported ring that this ring lacks. The keys that exist keep their current versions.
// Errors: ErrDamaged, ErrFull, ErrNoSecret, ErrSecret.
func (r *Ring) Import(ctx context.Context, exported []byte) error {
	saved, err := parseDocument(exported)
	if err != nil {
		return err
	}
	return r.change(ctx, func(d *document, s *secret.Secret) error {
		known := map[string]*version{}
		for _, v := range d.versions {
			known[v.ID] = v
		}
		missing := map[string][]version{}
		for k, v := range saved.versions {
			material, err := v.open(s)
			switch there := known[v.ID]; {
			case there == nil && err == nil:
				missing[k.Name] = append(missing[k.Name], version{ID: v.ID, Created: v.Created, Sealed: [][]byte{v.seal(s, material)}})
			case there == nil && v == k.current():
				return fmt.Errorf("the saved key %s: %w. That secret may be the second line of the file", k.Name, err)
			case there == nil: // its secret was lost before the export. It stays, in case the secret is found
				missing[k.Name] = append(missing[k.Name], *v)
			case err == nil:
				if _, err := there.open(s); err != nil {
					there.Sealed = append(there.Sealed, there.seal(s, material))
				}
			}
		}
		for i := range saved.Keys {
			name := saved.Keys[i].Name
			if k := d.key(name); k != nil {
				k.Versions = slices.Concat(missing[name], k.Versions)
			} else if len(missing[name]) > 0 {
				d.Keys = append(d.Keys, namedKey{Name: name, Versions: missing[name]})
			}
			delete(missing, name)
		}
		return nil
	})
}

// Adopt seals a copy of each version with the first secret, where that is missing. So an operator who forgets Reseal loses no object.
// It only adds copies, because other servers may still have another first secret. Errors: ErrNoSecret or ErrSecret, if versions stay closed.
func (r *Ring) Adopt(ctx context.Context) error {
	s, err := r.since(ctx, time.Now())
	if err != nil {
		return err
	}
	var closed error
	lacking := false
	for k, v := range s.versions {
		if _, err := s.byID[v.ID].open(); err != nil {
			closed = fmt.Errorf("the key %s: %w", k.Name, err)
		} else if !slices.ContainsFunc(v.Sealed, s.secret.HasSealed) {
			lacking = true
		}
	}
	if !lacking {
		return closed
	}
	return errors.Join(closed, r.change(ctx, func(d *document, s *secret.Secret) error {
		for _, v := range d.versions {
			if material, err := v.open(s); err == nil && !slices.ContainsFunc(v.Sealed, s.HasSealed) {
				v.Sealed = append(v.Sealed, v.seal(s, material))
			}
		}
		return nil
	}))
}

// Run calls Adopt at the start, after each change of the secret, and once a minute, until ctx ends. It logs keys that stay closed.
func (r *Ring) Run(ctx context.Context, log *slog.Logger) {
	var seen *secret.Secret
	var due time.Time
	for closed, running := false, true; running; running = pause.For(ctx, ringLife) {
		s := r.secret()
		if s == seen && time.Now().Before(due) {
			continue
		}
		err := r.Adopt(ctx)
		switch {
		case err != nil && !IsLasting(err): // the store is away, which the filer reports
			continue
		case err != nil && (!closed || s != seen):
			log.Error("encrypted objects can't be read", "error", err)
		case err == nil && closed:
			log.Info("encrypted objects can be read again")
		}
		closed, seen, due = err != nil, s, time.Now().Add(time.Minute)
	}
}
