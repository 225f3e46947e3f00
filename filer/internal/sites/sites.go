// Package sites mirrors buckets to another site, and moves their homes. docs/design/sites.md explains the protocol.
//
// It owns the records of other sites, the calls between sites, and what a link remembers in a bucket's notes. What a change does to rows
// belongs to package objects.
//
// Invariants:
//   - No call changes a bucket whose home is here. A home gives up only by the response to its own call.
//   - A mark is removed only after the mirror has confirmed a state of the key that was read after the mark.
//   - A key is sent again only after the earlier message for it has ended, or is fenced out at the mirror.
//   - A mirror takes changes in one term. Only its own administrator, or its own deposition, gives it another term.
package sites

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/cluster/trustedtime"
	"weed/internal/meta/kv/raw"
	"weed/internal/security/secret"
	"weed/internal/task/retry"
	"weed/internal/wire"
)

const (
	settingSites    = "sites"
	sealPurpose     = "site link"
	defaultKeepDays = 30
	everything      = "*"
)

var errNoSecret = errors.New("a link needs the secret of the cluster: start this server with -secretFile")

// Service is the links of one store. Set all exported fields before its first use.
type Service struct {
	Store     store.Store
	Buckets   func() (*objects.Buckets, error)
	Secret    func() *secret.Secret
	CheckName func(bucket string) error
	Overview  func(context.Context) (wire.Overview, error) // of the cluster
	Users     Users                                        // nil: users are not mirrored
	Log       *slog.Logger
	Now       func() time.Time
	Clock     *trustedtime.Clock // may be nil

	dial      func(*site) (peer, error) // nil: HTTP
	peers     httpPeers
	mirrors   sync.Map // bucket -> knownMirror
	budgets   sync.Map // site -> *unpack.Budget
	first     firstWrites
	uncounted uncounted
}

// registry is the setting with the other sites.
type registry struct {
	KeepDays int    `json:"keepDays,omitempty"`
	Sites    []site `json:"sites"`

	life string // of the store
	used bool   // the setting exists
}

// site is another site.
type site struct {
	Name     string `json:"name"`
	Endpoint string `json:"endpoint,omitempty"`
	CA       string `json:"ca,omitempty"`
	KeyID    string `json:"keyId"`
	Sealed   []byte `json:"sealed"`           // the text of the link's key
	Issued   bool   `json:"issued,omitempty"` // the key was made here. The two directions use different keys that are derived from it
	Life     string `json:"life,omitempty"`

	Accepts    []string `json:"accepts,omitempty"`
	MirrorsAll bool     `json:"mirrorsAll,omitempty"`
	Rate       int64    `json:"rate,omitempty"`

	Users usersState `json:"users,omitzero"`
}

func (p *site) accepts(bucket string) bool {
	return slices.Contains(p.Accepts, bucket) || slices.Contains(p.Accepts, everything)
}

func (p *site) setKey(s, key *secret.Secret) error {
	if s == nil {
		return errNoSecret
	}
	p.KeyID, p.Sealed = key.ID(), s.Seal(sealPurpose, []byte(key.Text()), []byte(p.Name))
	return nil
}

func (p *site) key(s *secret.Secret) (*secret.Secret, error) {
	if s == nil {
		return nil, errNoSecret
	}
	text, err := s.Open(sealPurpose, p.Sealed, []byte(p.Name))
	if err != nil {
		return nil, fmt.Errorf("the key of the link with %s: %w", p.Name, err)
	}
	return secret.Parse(string(text))
}

func (r *registry) keepDays() int { return cmp.Or(r.KeepDays, defaultKeepDays) }

func (r *registry) find(name string) (*site, error) {
	if i := slices.IndexFunc(r.Sites, func(p site) bool { return p.Name == name }); i >= 0 {
		return &r.Sites[i], nil
	}
	return nil, fmt.Errorf("there is no site %.70q: site.status lists the sites, and site.add adds one", name)
}

func (s *Service) registry(ctx context.Context) (r *registry, _ store.Version, _ error) {
	text, version, err := s.Store.Setting(ctx, settingSites)
	if r = (&registry{used: version != 0}); err == nil && r.used {
		if err = json.Unmarshal(text, r); err != nil {
			return nil, 0, fmt.Errorf("%w: the setting %s: %w", store.ErrDamaged, settingSites, err)
		}
	}
	if err != nil {
		return nil, 0, err
	}
	life, _, err := s.Store.Setting(ctx, raw.SettingLife)
	r.life = string(life)
	return r, version, err
}

// changeRegistry calls change again when somebody else was faster.
func (s *Service) changeRegistry(ctx context.Context, change func(*registry) error) error {
	return retry.While(func(err error) bool { return errors.Is(err, store.ErrConflict) }, func() error {
		r, version, err := s.registry(ctx)
		if err == nil {
			err = change(r)
		}
		if err != nil {
			return err
		}
		text, _ := json.Marshal(r) // its fields always encode
		_, err = s.Store.SetSetting(ctx, settingSites, version, text)
		return err
	})
}

// changeSite is changeRegistry for one site.
func (s *Service) changeSite(ctx context.Context, name string, change func(*registry, *site) error) error {
	return s.changeRegistry(ctx, func(r *registry) error {
		p, err := r.find(name)
		if err != nil {
			return err
		}
		return change(r, p)
	})
}

// bucket is one bucket of the service.
type bucket struct {
	objects.Link
	*Service
	all  *objects.Buckets
	name string
}

func (s *Service) bucket(name string) (*bucket, error) {
	all, err := s.Buckets()
	return &bucket{objects.LinkOf(all, name), s, all, name}, err
}

func (b *bucket) read(ctx context.Context) (*objects.Bucket, error) { return b.all.Bucket(ctx, b.name) }

// replaceSite changes the link if it is still as it was read. Errors: objects.ErrStale.
func (b *bucket) replaceSite(ctx context.Context, was, next objects.Site) error {
	return b.SetSite(ctx, func(in *objects.Bucket) (objects.Site, error) {
		if in.Site != was {
			return was, objects.ErrStale
		}
		return next, nil
	})
}

// allBuckets returns the buckets that can be read. A damaged record must not stop the other links.
func (s *Service) allBuckets(ctx context.Context) (list []objects.Bucket, _ error) {
	const atOnce = 1000
	all, err := s.Buckets()
	for after := ""; err == nil; {
		var page []objects.Bucket
		if page, err = all.Buckets(ctx, "", after, atOnce); len(page) > 0 {
			err = nil
		}
		for i := range page {
			if in := &page[i]; in.Name != "" {
				list, after = append(list, *in), in.Name
			}
		}
		if len(page) < atOnce {
			break
		}
	}
	return list, err
}

func newID() string { return rand.Text()[:16] }
