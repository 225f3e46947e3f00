package keyring

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"weed/s3/access"
)

// directory is the opened records of one revision, by name.
type directory struct {
	records map[string]Key
	traces  traces
	held    map[string]struct{}            // the names in use: see heldName
	mirrors func(site, bucket string) bool // see Ring.Confine
	web     func() webRecords              // reads them once

	mu       sync.Mutex                // temporary keys are resolved during requests
	policies map[string]*access.Policy // those that were read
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
	if _, isUser := d.records[User.record(k.Identity)]; isUser {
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
		record, found := d.records[needed[i]]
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
