package shared

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"weed/internal/cluster/clusterid"
	"weed/internal/task/outage"
	"weed/master/internal/async"
)

// The errors of Serve.
var (
	ErrNoTable   = errors.New("this master has no such table")
	ErrMalformed = errors.New("malformed entries")
	ErrNotYet    = errors.New("this master belongs to another cluster, or has not caught up")
)

// A Host is the master that has the tables.
type Host struct {
	Dir      string
	Log      *slog.Logger
	Troubles *outage.Set
	Clock    async.Clock
	Cluster  func() clusterid.ID
	// Others returns the addresses of the other masters, without those whose disks are in trouble.
	Others func() []string
	Post   func(ctx context.Context, master string, request, response *Message) error
}

// Tables are the tables of one master. All of them are added before the first request.
type Tables struct {
	host        Host
	incarnation string
	byName      map[string]table
	caughtUp    atomic.Bool
}

type table interface {
	Save() error
	savePulses() int
	detach(to clusterid.ID) error
	serve(*Message) (Message, error)
	catchUp(ctx context.Context, leader string) error
}

// New returns an empty set of tables.
func New(host Host) *Tables {
	return &Tables{host: host, incarnation: rand.Text(), byName: map[string]table{}}
}

// Serve responds to a request of another master.
func (all *Tables) Serve(request *Message) (Message, error) {
	t, own := all.byName[request.Table], all.host.Cluster()
	switch {
	case t == nil:
		return Message{}, ErrNoTable
	case own.IsZero() || own.String() != request.Cluster:
		return Message{}, ErrNotYet
	}
	return t.serve(request)
}

// CatchUp fetches and saves the leader's tables, once in the life of the process. After an error, the next call goes on from there.
func (all *Tables) CatchUp(ctx context.Context, leader string) error {
	if all.caughtUp.Load() {
		return nil
	}
	for name, t := range all.byName {
		if err := t.catchUp(ctx, leader); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	all.caughtUp.Store(true)
	return nil
}

// Keep saves the tables that have changed, until ctx ends.
func (all *Tables) Keep(ctx context.Context, pulse time.Duration) {
	for tick, pulses := async.NewTicker(all.host.Clock, pulse), 1; tick.Next(ctx); pulses++ {
		for _, t := range all.byName {
			if pulses%t.savePulses() == 0 {
				_ = t.Save() // it has logged the failure
			}
		}
	}
}

// Save saves all tables, for a master that stops.
func (all *Tables) Save() {
	for _, t := range all.byName {
		_ = t.Save() // it has logged the failure
	}
}

type jsonFile[E any] struct {
	Cluster string `json:"cluster"`
	Records []E    `json:"records"`
}

// EncodeJSON is the usual Kind.Encode.
func EncodeJSON[E any](cluster string, entries []E) ([]byte, error) {
	return json.Marshal(jsonFile[E]{cluster, entries})
}

// DecodeJSON is the usual Kind.Decode.
func DecodeJSON[E any](file []byte) (cluster string, entries []E, err error) {
	var f jsonFile[E]
	err = json.Unmarshal(file, &f)
	return f.Cluster, f.Records, err
}
