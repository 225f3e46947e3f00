package client

import (
	"context"
	"fmt"
	"net/url"

	"weed/internal/wire"
)

// Copying says how far a change of who holds a volume is. Such an order takes time: whoever gives it gives it again,
// once a second or so, until it is Done or fails. The masters forget nothing of it meanwhile but why it failed, which
// they say once.
type Copying struct {
	VolumeID uint32 `json:"volumeId"`
	From     string `json:"from,omitempty"` // server that is to hold it no more, "" for none
	To       string `json:"to,omitempty"`   // server that is to hold it
	Doing    string `json:"doing,omitempty"`
	Bytes    int64  `json:"bytes"` // of the volume's log that have arrived
	Of       int64  `json:"of"`
	Done     bool   `json:"done"`
}

// MoveVolume has the masters move a copy of a volume from one server to another. Errors: ErrNotFound when there is
// no such volume, ErrInvalid when there is no such server, ErrUnavailable, a *StatusError that says what is in the
// way: the placement, no room, another change of the volume.
func (c *Client) MoveVolume(ctx context.Context, id uint32, from, to string) (Copying, error) {
	return c.copying(ctx, "move", "/vol/move", id, url.Values{"from": {from}, "to": {to}})
}

// ReplicateVolume has the masters make a missing copy of a volume now, on a server of their choice for "". It is done
// when the volume has all its copies. Errors: those of MoveVolume.
func (c *Client) ReplicateVolume(ctx context.Context, id uint32, to string) (Copying, error) {
	values := url.Values{}
	if to != "" {
		values.Set("to", to)
	}
	return c.copying(ctx, "replicate", "/vol/replicate", id, values)
}

// AdoptVolume has the masters make the copy of a volume that a server holds, and that is a stray, one of the volume's.
// If other copies are alive its content becomes theirs; if none is, theirs becomes its. Errors: those of MoveVolume.
func (c *Client) AdoptVolume(ctx context.Context, id uint32, server string) (Copying, error) {
	return c.copying(ctx, "adopt", "/vol/adopt", id, url.Values{"server": {server}})
}

// Orphan is an orphan replica: the copy of a volume on a server that is no member.
type Orphan struct {
	VolumeID uint32
	Server   string // host:port
}

// Reclaim has the volume take over the records that only the orphan has. The orphan then becomes a member, or is deleted. The orphan of a
// deleted volume is only deleted. Errors: those of MoveVolume.
func (c *Client) Reclaim(ctx context.Context, o Orphan) (Copying, error) {
	return c.copying(ctx, "reclaim", "/vol/reclaim", o.VolumeID, url.Values{"server": {o.Server}})
}

func (c *Client) copying(ctx context.Context, verb, path string, id uint32, values url.Values) (answer Copying, err error) {
	values.Set("volumeId", fmt.Sprint(id))
	if err := c.tellMaster(ctx, path+"?"+values.Encode(), &answer); err != nil {
		return Copying{}, fmt.Errorf("%s volume %d: %w", verb, id, err)
	}
	return answer, nil
}

// Drain says how far the emptying of a server is.
type Drain struct {
	Server   string    `json:"server"`
	Draining bool      `json:"draining"`
	Left     int       `json:"left"`   // volumes that it still holds
	Strays   int       `json:"strays"` // copies that belong to no volume, and stay
	Moving   []Copying `json:"moving"`
	Stuck    []struct {
		VolumeID uint32 `json:"volumeId"`
		Reason   string `json:"reason"`
	} `json:"stuck"` // some of the volumes that have no other place at the moment
	// Dissolving counts the stripes that need another scheme.
	Dissolving wire.Dissolving `json:"dissolving,omitzero"`
	// Seat says whether a master still needs the server's disk. The drain of a disk has ended only with "none". The field is empty for
	// the drain of a machine, and from masters up to 0.7.0.
	Seat wire.SeatState `json:"seat,omitempty"`
	// Masters run on the machine that is drained. The operator has to remove them.
	Masters []string `json:"masters,omitempty"`
}

// DrainServer has the masters move all volumes off a server, and put nothing new on it; with undo they stop. Like
// MoveVolume it is to be called until nothing is left. Errors: ErrNotFound when there is no such server,
// ErrUnavailable, a *StatusError when there is no room elsewhere.
func (c *Client) DrainServer(ctx context.Context, server string, undo bool) (answer Drain, err error) {
	return c.Drain(ctx, DrainOrder{Server: server, Undo: undo})
}

// A DrainOrder names either a server, or a machine by its name or its host.
type DrainOrder struct {
	Server, Machine string
	Undo            bool
	DryRun          bool // the masters only check that everything fits elsewhere
}

// Drain is DrainServer, also for all servers of a machine at once. Masters up to 0.6.0 know neither machines nor dry runs here, and change nothing.
func (c *Client) Drain(ctx context.Context, order DrainOrder) (answer Drain, err error) {
	path, kind, name := "/server/drain", "server", order.Server
	if order.Machine != "" {
		kind, name = "machine", order.Machine
	}
	values := url.Values{kind: {name}}
	if order.DryRun {
		path += "/check"
	} else if order.Undo {
		values.Set("undo", "true")
	}
	if err := despiteHangups(ctx, c.patience(), func() error { return c.tellMaster(ctx, path+"?"+values.Encode(), &answer) }); err != nil {
		return Drain{}, fmt.Errorf("drain %s %s: %w", kind, name, err)
	}
	return answer, nil
}

// GivenUp is the answer to GiveUpServer.
type GivenUp struct {
	Server  string   `json:"server"`
	Awaited []string `json:"awaited"` // servers that are still waited for
}

// GiveUpServer says that a volume server is gone for good for which masters wait that have lost their records. Errors:
// ErrNotFound when there is no such server, ErrUnavailable, a *StatusError when nobody waits for it.
func (c *Client) GiveUpServer(ctx context.Context, server string) (answer GivenUp, err error) {
	if err := c.tellMaster(ctx, "/server/giveup?"+url.Values{"server": {server}}.Encode(), &answer); err != nil {
		return GivenUp{}, fmt.Errorf("give up server %s: %w", server, err)
	}
	return answer, nil
}

// ForgetServer has the masters forget a filer or a gateway that has stopped. Errors: ErrNotFound, ErrUnavailable, and a *StatusError if it runs.
func (c *Client) ForgetServer(ctx context.Context, server string) error {
	return c.tellMaster(ctx, "/server/forget?"+url.Values{"server": {server}}.Encode(), &struct{}{})
}

// Move is a copy that would better be on another server.
type Move struct {
	VolumeID uint32 `json:"volumeId"`
	From     string `json:"from"`
	To       string `json:"to"`
}

// PlanBalance asks the masters for the moves after which the slots of all servers are used evenly. Nothing is moved.
func (c *Client) PlanBalance(ctx context.Context) ([]Move, error) {
	var answer struct {
		Moves []Move `json:"moves"`
	}
	if err := c.askMaster(ctx, "/vol/balance", &answer); err != nil {
		return nil, fmt.Errorf("plan moves: %w", err)
	}
	return answer.Moves, nil
}
