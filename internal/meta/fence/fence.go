// Package fence is what a metadata store adds to store.Store so that its names can move to another store.
//
// Both stores of a migration refer to the same chunks, so at most one of them may take writes. A Fence in the store keeps filers out. The store checks it
// in every transaction. The migration itself gets past the fence with a token in its context.
package fence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"weed/filer/store"
)

// ErrFenced says that a store refuses a call because of a migration. Such an error is store.ErrUnavailable, too.
var ErrFenced = errors.New("the metadata store is fenced")

// ErrRestoring says that a store refuses clients until a restore has ended. It comes with store.ErrUnavailable.
var ErrRestoring = errors.New("a restore from a backup is not finished: try again later (weed status says more)")

// ErrChanged is the error of a SetFence that finds another fence than expected.
var ErrChanged = fmt.Errorf("another weed filer.migrate works on this store: its fence %w", store.ErrConflict)

// Advice is what clients are told about ErrFenced. It does not name the stores.
const Advice = "the metadata is moving, or has moved, to another store: try again later (the server's log says more)"

// Phase is the role of a store in a migration. The texts are stored.
type Phase string

// The phases. Only Paused lets filers read.
const (
	None     Phase = ""
	Paused   Phase = "paused"   // a source during the last pass
	Moved    Phase = "moved"    // a source whose target may have taken writes
	Filling  Phase = "filling"  // a target that is not complete
	Clearing Phase = "clearing" // a target whose migration is being given up
)

// Fence is the state of a store in a migration. The zero value is no fence.
type Fence struct {
	Phase Phase `json:"phase"`
	// Token belongs to one run of the command. The next run replaces it, so a run that was only slow can't write any more.
	Token string `json:"token"`
	// Migration is the same in both stores, and in all runs.
	Migration string `json:"migration"`
	Store     string `json:"store"` // the id of the store that moves
	Other     string `json:"other"` // where the other store is, without a password
}

// Encode returns the stored form, which is empty for no fence.
func (f Fence) Encode() []byte {
	if f.Phase == None {
		return nil
	}
	text, _ := json.Marshal(f) // strings never fail
	return text
}

// Parse is the inverse of Encode.
func Parse(text []byte) (f Fence, err error) {
	if len(text) > 0 && (json.Unmarshal(text, &f) != nil || f.Phase == None) {
		return Fence{}, fmt.Errorf("%w: the fence %.200q can't be read", store.ErrDamaged, text)
	}
	return f, nil
}

// Err returns what the fence says to a filer, or nil if there is no fence.
func (f Fence) Err() error {
	switch f.Phase {
	case None:
		return nil
	case Paused:
		return refusal("the metadata is moving to " + f.Other + ", and takes no writes here. If weed filer.migrate is not running, run it again, or give up with its flag -abort")
	case Moved:
		return refusal("the metadata has moved to " + f.Other + ": start this server with that store")
	case Filling:
		return refusal("this metadata store is incomplete: weed filer.migrate is filling it from " + f.Other + ". If that is not running, run it again, or give up with its flag -abort")
	}
	return refusal("this metadata store is incomplete: a migration from " + f.Other + " was given up. Run weed filer.migrate -abort again")
}

// Admit returns nil if a call with this token, or with none, may read or write.
func (f Fence) Admit(token string, writes bool) error {
	switch {
	case token == f.Token, !writes && (token != "" || f.Phase == Paused):
		return nil
	case token != "":
		return refusal("another weed filer.migrate has taken over")
	}
	return f.Err()
}

type refusal string

func (r refusal) Error() string { return string(r) }

func (refusal) Is(kind error) bool { return kind == ErrFenced || kind == store.ErrUnavailable }

// TokenBytes is the length of a token. It consists of lower-case hex digits.
const TokenBytes = 16

type tokenKey struct{}

// WithToken returns a context whose calls read any store, and write only behind a fence with this token.
func WithToken(ctx context.Context, token string) context.Context {
	return context.WithValue(ctx, tokenKey{}, token)
}

// Token returns the token of a context, or "".
func Token(ctx context.Context) string {
	token, _ := ctx.Value(tokenKey{}).(string)
	return token
}

// Reservation is a claim with the indexes of its used fids, in order.
type Reservation struct {
	store.Claim
	Used []int
}

// Ledger is the small part of a store that store.Store can't list or set.
type Ledger struct {
	Settings     map[string][]byte // without those of the store itself
	Reservations []Reservation
	// LastID is at least the highest id of an event. Receivers order events by their ids, so the ids must go on rising in the new store.
	LastID uint64
}

// Store is a store whose names can move. Every call may be repeated.
type Store interface {
	// Fence returns the fence. It needs no token.
	Fence(ctx context.Context) (Fence, error)
	// SetFence replaces the fence if that is was or next. When it returns, the new fence holds for all processes. Errors: ErrChanged.
	SetFence(ctx context.Context, was, next Fence) error
	// Ledger returns the ledger.
	Ledger(ctx context.Context) (Ledger, error)
	// SetLedger replaces all settings and reservations, without pending deletions. It never lowers the last id.
	SetLedger(ctx context.Context, l Ledger) error
}

// Queues is a Store with event queues.
type Queues interface {
	// EventsFrom returns the events of a queue from an id on, at most limit of them.
	EventsFrom(ctx context.Context, queue string, from uint64, limit int) ([]store.Queued, error)
	// LoadEvents adds events with their ids, and sets the queue's counters of delivered and dropped events.
	LoadEvents(ctx context.Context, queue string, events []store.Queued, delivered, dropped int64) error
}
