package identity

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"weed/filer/store"
	"weed/internal/cluster/clusterid"
	"weed/internal/meta/kv/raw"
)

// The servers of two stores have only the database in common. So a server with -acceptStore announces the handover there, and running
// servers of the present store object. The announcement stays, so that a server that was cut off finds out what has happened.

const (
	handoverSetting = "handover"
	// objectionTime is longer than the time between two looks of a server whose masters hang.
	objectionTime = 6 * time.Second
	// writeBackTime is for servers of releases up to 0.7.0. They do not object, but write their id back after their next report.
	writeBackTime = 3 * time.Second
)

var (
	// ErrInUse says that a handover has failed. This process does not try again, or a forgotten trial would succeed when the real servers restart.
	ErrInUse = errors.New("the metadata is still in use")
	// ErrWaiting says that a handover is not decided yet.
	ErrWaiting = errors.New("this server waits for some seconds to see whether other servers use the metadata")
)

type handover struct {
	From     clusterid.Line `json:"from"`
	To       clusterid.Line `json:"to"`
	Objector string         `json:"objector,omitempty"` // host:port

	version store.Version
}

// taking is the progress of this server's own handover.
type taking struct {
	announced store.Version // 0 before the announcement
	written   bool          // the metadata has had the new id
	since     time.Time     // when the current wait began
	refusal   error
}

func (i *Identity) readHandover(ctx context.Context) (h handover, _ error) {
	text, version, err := i.store.Setting(ctx, handoverSetting)
	_ = json.Unmarshal(text, &h) // the next announcement replaces what is malformed
	h.version = version
	return h, err
}

func (i *Identity) writeHandover(ctx context.Context, h handover) (store.Version, error) {
	text, _ := json.Marshal(h) // these fields never fail
	return i.store.SetSetting(ctx, handoverSetting, i.handover.version, text)
}

// Take is one step in giving the metadata to another store. It returns nil when the server may work for that store, and must be repeated
// until then. alone says that no other process can open the metadata. Errors: ErrWaiting, ErrInUse, and the store's.
func (i *Identity) Take(ctx context.Context, to clusterid.Line, alone bool) error {
	t := &i.taking
	if t.refusal != nil {
		return t.refusal
	}
	s, err := i.Look(ctx)
	if err != nil {
		return err
	}
	switch h, waited := i.handover, i.now().Sub(t.since); {
	case s.Line == to && (alone || t.written && waited >= writeBackTime):
		return nil
	case s.Line == to && !t.written: // another server with the flag was faster
		t.written, t.since = true, i.now()
	case s.Line == to:
	case t.written:
		t.refusal = fmt.Errorf("%w by a server of the store %s", ErrInUse, s.Line)
	case t.announced == 0:
		t.announced, err = i.writeHandover(ctx, handover{From: s.Line, To: to})
		t.since = i.now()
	case h.Objector != "":
		t.refusal = fmt.Errorf("%w by %s, of the store %s", ErrInUse, h.Objector, s.Line)
	case h.To != to:
		t.refusal = fmt.Errorf("%w by a server that gives it to the store %s", ErrInUse, h.To)
	case h.version != t.announced: // another announcement may have replaced an objection
		t.announced, t.since = h.version, i.now()
	case alone || waited >= objectionTime:
		if err := i.markUnchecked(ctx, raw.UncheckedCookies); err != nil {
			return err
		}
		_, err = i.store.SetSetting(ctx, raw.SettingCluster, i.version, []byte(to.Cluster().String()))
		if t.written, t.since = err == nil, i.now(); t.written {
			i.logChange(to)
		}
	}
	switch {
	case err != nil:
		return err
	case alone || t.refusal != nil:
		return i.Take(ctx, to, alone)
	}
	return ErrWaiting
}

// Taker returns the store that is about to take the metadata from the store own, as of the last Look. Otherwise it returns 0.
func (i *Identity) Taker(own clusterid.Line) clusterid.Line {
	h := i.handover
	if own == 0 || h.From != own || i.status.Line != own || h.Objector != "" {
		return 0
	}
	return h.To
}

// Object stops the handover to the Taker.
func (i *Identity) Object(ctx context.Context, server string) error {
	h := i.handover
	h.Objector = server
	_, err := i.writeHandover(ctx, h)
	if err == nil {
		i.log.Warn("a server with -acceptStore has tried to take this metadata, and is refused", "store", h.To.String())
	}
	return err
}

// NewOwner returns the store that has the metadata instead of own, because a handover took place or was undone. Otherwise it returns 0.
// Any other foreign id is from an older server with wrong masters, which must not stop this store.
func (i *Identity) NewOwner(own clusterid.Line) clusterid.Line {
	h, now := i.handover, i.status.Line
	if !i.status.Empty && own.Differs(now) && (h.From == own && h.To == now || h.From == now && h.To == own) {
		return now
	}
	return 0
}
