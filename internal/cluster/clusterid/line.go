package clusterid

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// A Line identifies a whole store for life: the manual calls it the store id. It is the part of the store's first cluster id that recoveries keep.
// A restore begins a new line. The zero value says that the store is not known.
type Line uint64

// Line returns the line that the cluster has begun, or continues after a recovery.
func (id ID) Line() Line { return Line(binary.BigEndian.Uint64(id[:])) }

// LineOf returns the line of a cluster id in text, or 0 if the text is no id.
func LineOf(cluster string) Line {
	id, _ := Parse(cluster)
	return id.Line()
}

// Cluster returns an id of this line, for the records in which older releases expect a cluster id.
func (l Line) Cluster() (id ID) {
	binary.BigEndian.PutUint64(id[:], uint64(l))
	return id
}

// Differs reports whether both lines are known, and are not the same.
func (l Line) Differs(other Line) bool { return l != 0 && other != 0 && l != other }

// Append appends the line as 16 hex digits.
func (l Line) Append(b []byte) []byte {
	id := l.Cluster()
	return hex.AppendEncode(b, id[:8])
}

func (l Line) String() string {
	if l == 0 {
		return ""
	}
	return string(l.Append(nil))
}

// ErrMalformedLine says that a text is no line.
var ErrMalformedLine = errors.New("a store id has 16 hexadecimal digits")

// ParseLine reads what String returns.
func ParseLine(text []byte) (Line, error) {
	var id ID
	if len(text) == 0 {
		return 0, nil
	}
	if len(text) != 16 {
		return 0, ErrMalformedLine
	}
	if _, err := hex.Decode(id[:], text); err != nil || id.IsZero() {
		return 0, ErrMalformedLine
	}
	return id.Line(), nil
}

// MarshalText implements encoding.TextMarshaler.
func (l Line) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *Line) UnmarshalText(text []byte) (err error) {
	*l, err = ParseLine(text)
	return err
}

// A Sender returns the line that a request has to name, or 0 for none. After an error the request is not sent.
type Sender func(context.Context) (Line, error)

// A Pin says which store a server belongs to. All clients of the server share it. A nil *Pin knows no store.
type Pin struct {
	// Wanted is the store that the operator has named with -acceptStore.
	Wanted Line
	// Beside is the address of the master that the same weed server runs, if the pin comes from that server's own directories.
	Beside string

	source  atomic.Pointer[func() Line]
	refusal atomic.Pointer[string]
	held    atomic.Pointer[chan struct{}]
	doubt   atomic.Pointer[chan struct{}] // Confirm closes it

	lacksKeys atomic.Bool
}

// firstWordTime bounds how long clients wait at the start for the masters' verdict. Without masters, what is stored is served all the same.
const firstWordTime = time.Second

// Hold makes Refusal wait until the server has asked its masters for the first time. The server then calls asked, at least once.
func (p *Pin) Hold() (asked func()) {
	held := make(chan struct{})
	p.held.Store(&held)
	release := sync.OnceFunc(func() {
		p.held.CompareAndSwap(&held, nil)
		close(held)
	})
	timer := time.AfterFunc(firstWordTime, release)
	return func() {
		timer.Stop()
		release()
	}
}

// SetRefusal closes the server to clients, because it finds only the masters of another store. "" opens it again.
func (p *Pin) SetRefusal(reason string) { p.refusal.Store(&reason) }

// Refusal returns why the server is closed, or "".
func (p *Pin) Refusal() string {
	if p != nil {
		if held := p.held.Load(); held != nil {
			<-*held
		}
		if reason := p.refusal.Load(); reason != nil {
			return *reason
		}
	}
	return ""
}

// ErrInDoubt is what a server in doubt says to changes and to checks of its readiness.
var ErrInDoubt = errors.New("this server accepts no changes until it has reached its metadata and its masters once: see weed status")

// ErrLacksKeys takes the place of ErrInDoubt when the masters have accepted the server, and only the keys are missing.
var ErrLacksKeys = errors.New("this server accepts no changes until its masters have reported the revoked keys: its log says why that request fails")

// Doubt says that the server must change nothing, and is not ready, until Confirm. Its data may belong to another store than its
// masters, and its configuration may have revoked keys.
func (p *Pin) Doubt() { p.doubt.CompareAndSwap(nil, new(make(chan struct{}))) }

// Confirm ends the doubt.
func (p *Pin) Confirm() {
	if doubt := p.doubt.Swap(nil); doubt != nil {
		close(*doubt)
	}
}

// InDoubt reports whether the server still waits for Confirm.
func (p *Pin) InDoubt() bool { return p != nil && p.doubt.Load() != nil }

// NoteMissingKeys says that the doubt lasts only because the masters have not reported the keys.
func (p *Pin) NoteMissingKeys() { p.lacksKeys.Store(true) }

// LacksKeys reports whether the server still waits for Confirm after NoteMissingKeys.
func (p *Pin) LacksKeys() bool { return p.InDoubt() && p.lacksKeys.Load() }

// AwaitConfirmation returns ErrInDoubt or ErrLacksKeys if ctx ends while the pin is in doubt.
func (p *Pin) AwaitConfirmation(ctx context.Context) error {
	if p == nil {
		return nil
	}
	if doubt := p.doubt.Load(); doubt != nil {
		select {
		case <-*doubt:
		case <-ctx.Done():
		}
	}
	switch {
	case p.LacksKeys():
		return ErrLacksKeys
	case p.InDoubt():
		return ErrInDoubt
	}
	return nil
}

// Set pins a line.
func (p *Pin) Set(l Line) { p.Follow(func() Line { return l }) }

// Follow pins whatever source returns. source must not block.
func (p *Pin) Follow(source func() Line) { p.source.Store(&source) }

// Line returns the pinned line.
func (p *Pin) Line() Line {
	if p != nil {
		if source := p.source.Load(); source != nil {
			return (*source)()
		}
	}
	return 0
}

// Send is the Sender of the pin.
func (p *Pin) Send(context.Context) (Line, error) { return p.Line(), nil }

// A StrangerError says that a server has refused a request before any effect, because that server belongs to another store.
type StrangerError struct {
	Server      string
	Theirs, Own Line
}

func (e *StrangerError) Error() string {
	return fmt.Sprintf("%s belongs to the store %s, and this server to the store %s", e.Server, e.Theirs, e.Own)
}
