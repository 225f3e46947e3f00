package forward

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"weed/filer/store"
)

// effect says whether an operation may be repeated when its outcome is unknown.
type effect bool

const (
	reads   effect = false
	changes effect = true
)

// none stands for no arguments, or for no result.
type none struct{}

// leader is what an operation runs on.
type leader struct {
	*Backend
	server *Server
}

// operation is one method of the store, with its arguments A and its result R.
type operation[A, R any] struct {
	id     byte
	effect effect
	do     func(context.Context, leader, *A) (R, error)
}

// served is an operation with encoded arguments and results.
type served interface {
	serve(ctx context.Context, s *Server, v version, args []byte) (reply []byte)
}

// operations are all operations, by id.
var operations [256]served

func define[A, R any](id byte, e effect, do func(context.Context, leader, *A) (R, error)) *operation[A, R] {
	o := &operation[A, R]{id: id, effect: e, do: do}
	if operations[id] != nil {
		panic(fmt.Sprintf("two operations have the number %d", id))
	}
	operations[id] = o
	return o
}

func (o *operation[A, R]) serve(ctx context.Context, s *Server, v version, encoded []byte) []byte {
	var args A
	var r reply[R]
	err := decode(v, encoded, &args, refuse)
	if err == nil {
		r.Result, err = o.run(ctx, s, v, &args)
	}
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) { // the server is stopping; the client is not
		err = fmt.Errorf("%w: %w", store.ErrUnavailable, err)
	}
	r.Error = describe(err)
	return encode(v, &r)
}

// defineChange is define for a change without a result.
func defineChange[A any](id byte, do func(context.Context, leader, *A) error) *operation[A, none] {
	return define(id, changes, func(ctx context.Context, l leader, args *A) (none, error) { return none{}, do(ctx, l, args) })
}

func (o *operation[A, R]) run(ctx context.Context, s *Server, v version, args *A) (result R, err error) {
	err = s.member.Serve(ctx, func(b *Backend) (err error) {
		if v == positional && b.Raised() { // a client calls only after it has heard this member, so a later release never uses this version
			return errLockedOut
		}
		if b.AllowsStripes() && ctx.Value(beforeStripes{}) != nil {
			return errBeforeStripes
		}
		result, err = o.do(ctx, leader{b, s}, args)
		return err
	})
	return result, err
}

// call runs the operation on the leader, wherever that is.
func (o *operation[A, R]) call(ctx context.Context, c *Client, args A) (result R, err error) {
	var began time.Time // of the first wait for a leader
	for {
		if err := c.admit(ctx); err != nil {
			return result, err
		}
		if c.cfg.Local != nil {
			if result, err = o.run(ctx, c.cfg.Local, latestVersion, &args); !errors.Is(err, ErrNotLeader) {
				return result, err
			}
		}
		p, err := c.leader(ctx, &began)
		if err != nil {
			return result, err
		}
		v := p.link.version()
		if v == positional {
			if name := lostField(reflect.ValueOf(&args).Elem()); name != "" {
				return result, fmt.Errorf("%w %s: %w", errUnknown, name, errUpgrade)
			}
		}
		var r reply[R]
		id, message := attachToken(ctx, o.id, encode(v, &args))
		answer, err := o.send(ctx, p.link, v, id, message)
		if err == nil {
			err = decode(v, answer, &r, skip)
		}
		switch {
		case errors.Is(err, errNotSent), errors.Is(err, errBroken) && o.effect == reads, err == nil && errors.Is(r.Error, ErrNotLeader):
			c.doubt(p)
		case err != nil && ctx.Err() != nil:
			return result, ctx.Err()
		case err != nil:
			return result, fmt.Errorf("%w: %s: %w", store.ErrUnavailable, p.address, err)
		case r.Error != remoteError{}:
			return r.Result, r.Error
		default:
			return r.Result, nil
		}
	}
}

func (o *operation[A, R]) send(ctx context.Context, l *link, v version, id byte, message []byte) ([]byte, error) {
	if o.effect == changes {
		l.changes.Add(1)
		defer l.changes.Add(-1)
	}
	return l.call(ctx, v, id, message)
}

// exec is call for an operation without a result.
func (o *operation[A, R]) exec(ctx context.Context, c *Client, args A) error {
	_, err := o.call(ctx, c, args)
	return err
}
