package forward

import (
	"context"
	"errors"
	"fmt"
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

// handlers serve encoded operations, by id.
var handlers [256]func(ctx context.Context, s *Server, args []byte) (reply []byte)

func define[A, R any](id byte, e effect, do func(context.Context, leader, *A) (R, error)) *operation[A, R] {
	o := &operation[A, R]{id: id, effect: e, do: do}
	if handlers[id] != nil {
		panic(fmt.Sprintf("two operations have the number %d", id))
	}
	handlers[id] = func(ctx context.Context, s *Server, encoded []byte) []byte {
		var args A
		var r reply[R]
		err := decode(encoded, &args)
		if err == nil {
			r.Result, err = o.run(ctx, s, &args)
		}
		if ctx.Err() != nil && errors.Is(err, ctx.Err()) { // the server is stopping; the client is not
			err = fmt.Errorf("%w: %w", store.ErrUnavailable, err)
		}
		r.Error = describe(err)
		return encode(&r)
	}
	return o
}

// defineChange is define for a change without a result.
func defineChange[A any](id byte, do func(context.Context, leader, *A) error) *operation[A, none] {
	return define(id, changes, func(ctx context.Context, l leader, args *A) (none, error) { return none{}, do(ctx, l, args) })
}

func (o *operation[A, R]) run(ctx context.Context, s *Server, args *A) (result R, err error) {
	err = s.member.Serve(ctx, func(b *Backend) (err error) {
		result, err = o.do(ctx, leader{b, s}, args)
		return err
	})
	return result, err
}

// call runs the operation on the leader, wherever that is.
func (o *operation[A, R]) call(ctx context.Context, c *Client, args A) (result R, err error) {
	var encoded []byte
	var began time.Time // of the first wait for a leader
	for {
		if err := c.admit(ctx); err != nil {
			return result, err
		}
		if c.cfg.Local != nil {
			if result, err = o.run(ctx, c.cfg.Local, &args); !errors.Is(err, ErrNotLeader) {
				return result, err
			}
		}
		p, err := c.leader(ctx, &began)
		if err != nil {
			return result, err
		}
		if encoded == nil {
			encoded = encode(&args)
		}
		var r reply[R]
		id, message := attachToken(ctx, o.id, encoded)
		answer, err := p.link.call(ctx, id, message)
		if err == nil {
			err = decode(answer, &r)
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

// exec is call for an operation without a result.
func (o *operation[A, R]) exec(ctx context.Context, c *Client, args A) error {
	_, err := o.call(ctx, c, args)
	return err
}
