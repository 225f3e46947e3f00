package keyring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"weed/client"
	"weed/internal/security/auth"
	"weed/internal/security/secret"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/s3/access"
)

// Config of a Ring. Zero values mean the defaults named.
type Config struct {
	Records
	// Current returns the secret of the cluster, which may change; nil: it is always that of Records.
	Current func() *secret.Secret
	Own     *access.Identities // of the gateway's own configuration; nil: none
	// CurrentOwn replaces Own for a configuration that can be reloaded. It is called for each request, and must return the same
	// pointer until the identities change.
	CurrentOwn func() *access.Identities
	Logger     *slog.Logger  // nil: discard
	Every      time.Duration // between two questions to the masters; 1 s
}

// Ring is the keys that a gateway knows: those of its own configuration, and those that the masters keep. It may be asked by
// many goroutines at once, and answers from memory. Without a secret, a Ring has only the keys of its configuration that were not revoked.
type Ring struct {
	mirrors atomic.Pointer[func(site, bucket string) bool]

	cfg  Config
	log  *slog.Logger
	now  atomic.Pointer[opened]
	away *outage.Outage // of the masters

	oldMasters atomic.Bool // a leader of a release that keeps no keys has responded

	refreshing *semaphore.Weighted // so that an older answer never replaces a newer one
	publishing sync.Mutex          // serializes changes of now. Unlike refreshing, it is never held while the masters are asked
}

// patience is how long the masters may take for an answer.
const patience = 10 * time.Second

// New returns a Ring that knows the keys of its configuration only.
func New(cfg Config) *Ring {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	cfg.Every = cmp.Or(cfg.Every, time.Second)
	r := &Ring{cfg: cfg, log: cfg.Logger, refreshing: semaphore.NewWeighted(1), away: outage.New(cfg.Logger, outage.Grace,
		"the masters do not report the S3 keys: the known keys stay valid", "the masters report the S3 keys again")}
	r.now.Store(&opened{own: r.own()})
	return r
}

// own returns the identities of the configuration as it is now.
func (r *Ring) own() *access.Identities {
	if r.cfg.CurrentOwn != nil {
		return cmp.Or(r.cfg.CurrentOwn(), noIdentities)
	}
	return cmp.Or(r.cfg.Own, noIdentities)
}

// view returns the last known records together with the current configuration. After a reload, it applies the known revocations to
// the new identities before any request can use them, and drops the cached sessions. That needs no master.
func (r *Ring) view() *opened {
	if now := r.now.Load(); now.own == r.own() {
		return now
	}
	r.publishing.Lock()
	defer r.publishing.Unlock()
	switch before, own := r.now.Load(), r.own(); {
	case before.own == own: // another request was faster
	case before.all == nil:
		r.now.Store(&opened{own: own})
	default:
		opener := before.all.opener
		r.now.Store(r.openRecords(before.records, &opener, before))
	}
	return r.now.Load()
}

// openRecords combines records with the current configuration. The result starts with empty caches.
func (r *Ring) openRecords(records wire.S3Keys, opener *Records, before *opened) *opened {
	next := &opened{records: records, with: opener.Secret, own: r.own(), ring: r, revoked: map[string]credential{}}
	next.all = r.newDirectory(records, opener, next.isOwn)
	r.refuseConfigured(next, before)
	return next
}

// Secret implements signature.Keys. What the masters say of a key counts for one of the configuration, too: a server that is
// started where a client's key is in the environment does not give that client more rights, nor a disabled key back.
func (r *Ring) Secret(accessKey string) (secret string, found bool) {
	if secret, found = r.clusterSecret(accessKey); found {
		return secret, true
	}
	now := r.view()
	if c, kept := now.credential(accessKey); kept {
		return c.secret, c.secret != ""
	}
	return now.own.Secret(accessKey)
}

// Stores reports whether the masters keep an access key, even if it is disabled or has expired.
func (r *Ring) Stores(accessKey string) bool {
	_, kept := r.view().credential(accessKey)
	return kept
}

// Configured reports whether the gateway's own configuration has this text as an access key, or as the name of an identity.
func (r *Ring) Configured(text string) bool {
	own := r.own()
	_, found := own.Secret(text)
	return found || own.Named(text) != nil
}

// Complete implements signature.LateKeys. A gateway with keys of its own serves before the masters have reported theirs.
func (r *Ring) Complete() bool { return r.view().all != nil }

// Of returns the identity of an access key, and for "", a disabled and an unknown one that of everybody.
func (r *Ring) Of(accessKey string) *access.Identity {
	if key, token := auth.CutToken(accessKey); token != "" {
		if c, err := r.session(key, token); err == nil {
			return c.who
		}
	}
	if _, found := r.clusterSecret(accessKey); found {
		return clusterAdmin
	}
	now := r.view()
	c, kept := now.credential(accessKey)
	if c.who != nil {
		return c.who
	}
	own := now.own
	if _, found := own.Secret(accessKey); found && !kept {
		return own.Of(accessKey)
	}
	return cmp.Or(now.who(anonymousRecord), own.Of(""))
}

var (
	noIdentities    = access.NewIdentities()
	anonymousRecord = User.record(access.Anonymous)
	errUnheard      = fmt.Errorf("%w: no master reports the keys", client.ErrUnavailable)
)

// Named returns the identity of a user, or else of the only key with that name. It returns nil if there is none.
func (r *Ring) Named(name string) (who *access.Identity) {
	now := r.view()
	if user := now.who(User.record(name)); user != nil {
		return user
	}
	for i := range now.records.Keys {
		if k := &now.records.Keys[i]; k.Identity == name && now.who(k.AccessKey) != nil {
			if who != nil { // the keys may have different rights
				return nil
			}
			who = now.who(k.AccessKey)
		}
	}
	return cmp.Or(who, now.own.Named(name))
}

// User implements auth.Users.
func (r *Ring) User(accessKey string) auth.User { return r.Of(accessKey) }

// Knows implements auth.Users.
func (r *Ring) Knows(accessKey, secret string) (bool, error) {
	now := r.view()
	if key, token := auth.CutToken(accessKey); token != "" && now.all != nil {
		c, err := r.session(key, token)
		return err == nil && auth.Matches(c.hash, secret), nil
	}
	if c, kept := now.credential(accessKey); kept {
		return auth.Matches(c.hash, secret), nil
	}
	own := now.own
	if _, found := own.Secret(accessKey); !found && now.all == nil && r.secret() != nil {
		return false, errUnheard
	}
	return own.Knows(accessKey, secret)
}

// nobody may do nothing.
var nobody = &access.Identity{Name: access.Anonymous, Account: access.Anonymous}

// Begin waits until the masters have said which keys there are. If there never was one, it makes the first, which may do
// everything, and returns it: one gateway does, however many begin at once. With former, a key from before the masters kept
// any, that one is taken over and returned, also when there are others. A gateway with keys of its own makes none, and
// waits only briefly. The error is that of ctx.
func (r *Ring) Begin(ctx context.Context, former *Key) (first *Key, err error) {
	if former == nil && r.own().HasKeys() {
		r.awaitRevocations(ctx)
		return nil, nil
	}
	key := draw(access.Root, []string{"Admin"})
	if former != nil {
		key.AccessKey, key.Secret = former.AccessKey, former.Secret
	}
	for {
		err := r.refresh(ctx)
		if err == nil {
			now := &r.view().records
			if _, missing := find(now, key.AccessKey); missing == nil { // be it by a try whose outcome was not known
				r.away.Note(nil)
				return &key, nil
			}
			if former == nil && now.Revision > 0 || readTraces(now).wasDeleted("", key.AccessKey) {
				r.away.Note(nil)
				return nil, nil
			}
			err = r.cfg.put(ctx, now, key)
		}
		if err == nil || errors.Is(err, client.ErrS3KeysChanged) { // somebody was faster, or this gateway was: look again
			continue
		}
		r.away.Note(err)
		if !r.pause(ctx) {
			return nil, ctx.Err()
		}
	}
}

// revocationWait is how long a gateway with keys of its own waits for the masters at its start.
const revocationWait = 3 * time.Second

// awaitRevocations gives the masters a moment to say which keys of the configuration were revoked. It does not wait longer, because
// the keys of the configuration are the way in while the masters are down.
func (r *Ring) awaitRevocations(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, revocationWait)
	defer cancel()
	for !r.Settled(ctx) && pause.For(ctx, revocationWait/30) {
	}
}

// Run follows the records until ctx ends.
func (r *Ring) Run(ctx context.Context) {
	for {
		err := r.refresh(ctx)
		if ctx.Err() != nil {
			return
		}
		r.away.Note(err)
		if !r.pause(ctx) {
			return
		}
	}
}

// pause waits until it is time to ask again, and reports whether ctx goes on.
func (r *Ring) pause(ctx context.Context) bool {
	timer := time.NewTimer(r.cfg.Every)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// secret returns the secret of the cluster as it is now.
func (r *Ring) secret() *secret.Secret {
	if r.cfg.Current != nil {
		return r.cfg.Current()
	}
	return r.cfg.Secret
}

// Records returns the records that the ring follows, with the current secret.
func (r *Ring) Records() *Records {
	return &Records{Masters: r.cfg.Masters, Secret: r.secret(), opens: r.cfg.opens}
}

// Refresh asks the masters now, so that a change that was just made counts here at once. After a failure Run catches up.
func (r *Ring) Refresh(ctx context.Context) { _ = r.refresh(ctx) }

// Settled reports whether the ring knows which keys were revoked. Until then it asks the masters. A refusal settles nothing, but masters
// of a release without keys have revoked none.
func (r *Ring) Settled(ctx context.Context) bool {
	if !r.Complete() {
		r.Refresh(ctx)
	}
	return r.Complete() || r.oldMasters.Load()
}

// refresh asks the masters whether anything has changed. Each revision starts with empty caches, so no revoked right outlives it.
func (r *Ring) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := r.refreshing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer r.refreshing.Release(1)
	before := r.view()
	records, err := r.cfg.Masters.S3Keys(ctx, before.records)
	if errors.Is(err, client.ErrNoS3Keys) {
		r.oldMasters.Store(true)
	}
	opener := r.Records()
	if err != nil || before.all != nil && records.Same(&before.records) && before.with == opener.Secret {
		return err
	}
	r.publishing.Lock()
	defer r.publishing.Unlock()
	next := r.openRecords(records, opener, r.now.Load())
	if before.all == nil || before.with != opener.Secret { // the operator hears of a wrong secret before a client does
		for i := range records.Keys {
			next.stored(records.Keys[i].AccessKey)
		}
	}
	r.now.Store(next)
	return nil
}
