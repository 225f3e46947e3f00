package rules

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"
	"time"

	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
)

// ErrChanged says that the rules are no longer the version that was to be replaced.
var ErrChanged = errors.New("the rules have changed meanwhile: read them again")

// settingConf is the setting of the store that holds the rules.
const settingConf = "conf"

// Defaults apply where neither a request nor a rule says anything.
type Defaults struct {
	Collection, Replication string
	MastersReplication      string // the masters' default replication; "" if it is unknown
}

// Book keeps the rules of a store, and applies them to writes.
type Book struct {
	Defaults Defaults
	store    store.Store
	log      *slog.Logger
	now      func() time.Time
	known    atomic.Pointer[Set]
}

// NewBook returns a book that knows no rule until it has read them.
func NewBook(s store.Store, defaults Defaults, log *slog.Logger, now func() time.Time) *Book {
	b := &Book{Defaults: defaults, store: s, log: log, now: now}
	b.known.Store(&Set{})
	return b
}

// Current returns the rules that were last read. The caller must not change them.
func (b *Book) Current() *Set { return b.known.Load() }

// Read loads the rules from the store.
func (b *Book) Read(ctx context.Context) error {
	text, version, err := b.store.Setting(ctx, settingConf)
	if err != nil {
		return err
	}
	if version == b.known.Load().Version {
		return nil
	}
	r := &Set{Version: version}
	if err := json.Unmarshal(text, &r.Rules); err != nil {
		return fmt.Errorf("%w: the rules: %w", tree.ErrDamaged, err)
	}
	b.known.Store(r)
	return nil
}

// Follow polls the store for rules that other filers set, until ctx ends.
func (b *Book) Follow(ctx context.Context) {
	stale := outage.New(b.log, outage.Grace, "the rules were not read: the previous rules stay in effect", "the rules are read again")
	for {
		if err := b.Read(ctx); ctx.Err() == nil {
			stale.Note(err)
		}
		if !pause.For(ctx, rulesEvery) {
			return
		}
	}
}

// Replace replaces the rules, and returns warnings about what has changed.
func (b *Book) Replace(ctx context.Context, body io.Reader) (warnings []string, err error) {
	wanted, err := parseRules(body)
	if err != nil {
		return nil, err
	}
	if err := b.Read(ctx); err != nil && !errors.Is(err, tree.ErrDamaged) { // damaged rules may be replaced
		return nil, err
	}
	old := b.known.Load()
	if err := b.checkEffect(ctx, old, wanted); err != nil {
		return nil, err
	}
	value, err := json.Marshal(wanted.Rules)
	if err != nil {
		return nil, err
	}
	version, err := b.store.SetSetting(ctx, settingConf, wanted.Version, value)
	if errors.Is(err, store.ErrConflict) {
		return nil, ErrChanged
	}
	if err != nil {
		return nil, err
	}
	b.known.Store(&Set{Version: version, Rules: wanted.Rules})
	return b.surprises(old, wanted), nil
}

// Place fills in the settings that the request omits: first from the rule with the longest prefix, then from the filer's defaults. Bytes that are
// added to old get old's time to live, so that a file never outlives any of its chunks.
func (b *Book) Place(q *tree.Write, old *tree.Entry) {
	rule := b.known.Load().Of(q.Path)
	for _, d := range [...]struct {
		field      *string
		rule, last string
	}{
		{&q.Place.Collection, rule.Collection, b.Defaults.Collection},
		{&q.Place.Replication, rule.Replication, b.Defaults.Replication},
	} {
		if *d.field == "" {
			*d.field = d.rule
		}
		if *d.field == "" {
			*d.field = d.last
		}
	}
	if !q.HasTTL && q.TTL.IsZero() {
		q.TTL, _ = blob.ParseTTL(rule.TTL) // checked when it was set
	}
	if old != nil && !old.Expired(b.now()) && q.Keeps(old) {
		q.TTL = old.TTL
	}
	q.Place.TTL = q.TTL.String()
}
