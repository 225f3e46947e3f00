package keyring

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"weed/internal/wire"
	"weed/s3/access"
)

// directory is the records of one revision. It opens a record when that is first needed, so a change costs the same with any number of users.
type directory struct {
	*Snapshot
	isOwn   func(*Key) bool                // see opened.isOwn
	held    func() map[string]bool         // the names in use: see heldName. It reads them once
	mirrors func(site, bucket string) bool // see Ring.Confine
	web     func() webRecords              // reads them once

	mu       sync.Mutex                // temporary keys are resolved during requests
	policies map[string]*access.Policy // those that were read
}

func (r *Ring) newDirectory(now wire.S3Keys, opener *Records, isOwn func(*Key) bool) *directory {
	d := &directory{Snapshot: &Snapshot{now: now, opener: *opener, traces: readTraces(&now)}, isOwn: isOwn, mirrors: r.isMirror,
		policies: map[string]*access.Policy{}}
	d.web, d.held = sync.OnceValue(d.readWeb), sync.OnceValue(d.readHeld)
	return d
}

// hides reports whether a mirrored record gives way to the configuration. Gateways may have different configurations.
func (d *directory) hides(k *Key) bool { return k.IsMirrored() && d.isOwn(k) }

// lookup returns the zero Key if there is no such record.
func (d *directory) lookup(name string) (_ Key, found bool) {
	if i, stored := d.now.Search(name); stored {
		if k := d.open(&d.now.Keys[i]); !d.hides(k) {
			return *k, true
		}
	}
	return Key{}, false
}

func (d *directory) record(name string) Key {
	k, _ := d.lookup(name)
	return k
}

func (d *directory) readHeld() map[string]bool {
	held := make(map[string]bool, len(d.now.Keys))
	var withoutSecret Records // the fields are enough
	for i := range d.now.Keys {
		if k := &d.now.Keys[i]; !d.hides(new(withoutSecret.open(k))) {
			held[heldName(k)] = true
		}
	}
	return held
}

// identity returns what the holder of a key may do, or a user without one: the actions of the key, and all that its user has.
// Whatever of that can't be read is an error, since it may deny something.
func (d *directory) identity(k *Key) (*access.Identity, error) {
	if k.Err != nil {
		return nil, k.Err
	}
	var actions, needed []string
	if isKey(k.AccessKey) {
		actions = slices.Clone(k.Actions)
	}
	if _, isUser := d.lookup(User.record(k.Identity)); isUser {
		needed = append(needed, User.record(k.Identity))
	}
	who, err := d.resolve(k.Identity, d.traces.id(k.Identity), actions, needed)
	if site := k.site(); err == nil && site != "" {
		who = d.confine(who, site)
	}
	if err != nil || !k.Narrowed {
		return who, err
	}
	// A narrowing policy works like a session policy. So the key can't create other keys, which would lack that policy.
	limit, err := access.ReadSessionPolicy(k.Policy)
	if err != nil {
		return nil, err
	}
	return who.Temporary(limit), nil
}

// errDisabled is no fault of a record.
var errDisabled = errors.New("the user is disabled")

// resolve returns an identity with some actions, and with all that the needed records give.
func (d *directory) resolve(name, id string, actions, needed []string) (*access.Identity, error) {
	var policies []*access.Policy
	site := "" // another site can change a mirrored record, so a local user that has one is confined, too
	for i := 0; i < len(needed); i++ {
		record, found := d.lookup(needed[i])
		if errors.Is(record.Err, errLaterRelease) {
			return nil, fmt.Errorf("%s: %w", needed[i], record.Err)
		}
		if !found || record.Err != nil {
			return nil, fmt.Errorf("%s is missing, or sealed with another secret", needed[i])
		}
		e := entryOf(&record)
		site = cmp.Or(site, record.site())
		if e.Disabled {
			return nil, errDisabled
		}
		actions = append(actions, e.Actions...)
		for _, name := range e.refers() {
			if !slices.Contains(needed, name) {
				needed = append(needed, name)
			}
		}
		if e.Kind == Policy {
			p, err := d.policy(&e)
			if err != nil {
				return nil, err
			}
			policies = append(policies, p)
		}
	}
	who, err := access.NewIdentity(name, actions, policies...)
	if err == nil {
		if who.Account = id; site != "" {
			who = d.confine(who, site)
		}
	}
	return who, err
}

func (d *directory) policy(e *Entry) (p *access.Policy, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p = d.policies[e.Name]; p == nil {
		if p, err = access.ReadUserPolicy(e.Document); err == nil {
			p = p.Named(e.Name)
			d.policies[e.Name] = p
		}
	}
	return p, err
}
