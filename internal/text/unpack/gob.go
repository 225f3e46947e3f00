package unpack

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	// MaxGobBytes bounds a message, and MaxUnpackedBytes bounds its decoded value.
	MaxGobBytes, MaxUnpackedBytes = 32 << 20, 64 << 20
	// A small message may take maxGrowth times its bytes, and slackBytes more. So it reserves only a small part of a Budget.
	maxGrowth, slackBytes = 32, 256 << 10
	// maxTypeBytes bounds the definitions of types that precede a message.
	maxTypeBytes = 16 << 10
	// budgetBytes has space for the largest message beside small ones that are held for a long time.
	budgetBytes = 2*MaxGobBytes + MaxUnpackedBytes + 32<<20
	budgetWait  = 10 * time.Second
)

// ErrBusy says that other messages have held the memory of a Budget for too long.
var ErrBusy = errors.New("other messages of the same sender use all the memory that it may have")

// A Budget bounds the memory of all messages from one party together.
type Budget struct{ bytes *semaphore.Weighted }

// NewBudget returns a Budget of 160 MiB.
func NewBudget() *Budget { return &Budget{semaphore.NewWeighted(budgetBytes)} }

// Gob decodes one struct of up to maxBytes, and leaves what follows it in r. The value counts against the budget until the caller calls
// release, which is nil after an error. Errors: ErrTooLarge, ErrBusy, and the errors of r.
func Gob[T any](ctx context.Context, budget *Budget, r io.Reader, maxBytes int, into *T) (release func(), _ error) {
	head, size, types, err := readTypes(r)
	if err != nil {
		return nil, err
	}
	if size > uint64(min(maxBytes, MaxGobBytes)) {
		return nil, fmt.Errorf("%w: it has %d bytes, and may have %d", ErrTooLarge, size, min(maxBytes, MaxGobBytes))
	}
	// All memory is reserved at once, so that two messages never wait for each other. The decoder copies the message.
	limit := min(maxGrowth*int64(size)+slackBytes, MaxUnpackedBytes)
	reserved, kept := 2*int64(size)+limit, int64(0)
	ctx, cancel := context.WithTimeout(ctx, budgetWait)
	defer cancel()
	if budget.bytes.Acquire(ctx, reserved) != nil {
		return nil, ErrBusy
	}
	defer func() { budget.bytes.Release(reserved - kept) }()

	rest := make([]byte, int(size)-len(head.value))
	if _, err := io.ReadFull(r, rest); err != nil {
		return nil, err
	}
	w := walker{cursor: cursor{rest: rest}, types: types, left: limit}
	if w.value(head.id, reflect.TypeFor[T](), 0); w.err != nil {
		return nil, w.err
	}
	if err := gob.NewDecoder(io.MultiReader(bytes.NewReader(head.read), bytes.NewReader(rest))).Decode(into); err != nil {
		return nil, err
	}
	kept = limit - w.left
	return func() { budget.bytes.Release(kept) }, nil
}

// OwnGob decodes one value of up to MaxGobBytes, and leaves what follows it in r. It is for senders with the cluster's secret:
// it takes maps, and does not bound the decoded value. Errors: ErrTooLarge, and the errors of r.
func OwnGob[T any](r io.Reader, into *T) (err error) {
	var read []byte
	for isType := true; isType; {
		var size uint64
		if read, size, err = readNumber(r, read, nil); err != nil {
			return err
		}
		if size > MaxGobBytes {
			return fmt.Errorf("%w: a message may have %d bytes", ErrTooLarge, MaxGobBytes)
		}
		if len(read) > maxTypeBytes {
			return fmt.Errorf("%w: its types have more than %d bytes", ErrTooLarge, maxTypeBytes)
		}
		start := len(read)
		if read, err = readMore(r, read, int(size), nil); err != nil {
			return err
		}
		isType = signed((&cursor{rest: read[start:]}).number()) < 0
	}
	return gob.NewDecoder(bytes.NewReader(read)).Decode(into)
}

// readNumber appends the bytes of a number to read, unless err is not nil.
func readNumber(r io.Reader, read []byte, err error) (_ []byte, n uint64, _ error) {
	start := len(read)
	if read, err = readMore(r, read, 1, err); err == nil && read[start] > 0x7f {
		read, err = readMore(r, read, min(-int(int8(read[start])), 8), nil)
	}
	if err != nil {
		return read, 0, err
	}
	c := cursor{rest: read[start:]}
	n = c.number()
	return read, n, c.err
}

// gobHead is the stream up to the first byte of the value.
type gobHead struct {
	read  []byte
	value []byte // the end of read, which belongs to the value's message: the id of its type
	id    int64
}

// readTypes reads the definitions of types, and the length and the type of the message that follows them.
func readTypes(r io.Reader) (head gobHead, size uint64, types map[int64]*wireType, err error) {
	types = map[int64]*wireType{}
	number := func() (n uint64) {
		head.read, n, err = readNumber(r, head.read, err)
		return n
	}
	for {
		size = number()
		start := len(head.read)
		head.id = signed(number())
		switch head.value = head.read[start:]; {
		case err != nil:
			return head, 0, nil, err
		case size < uint64(len(head.value)):
			return head, 0, nil, errMalformed
		case head.id >= 0:
			return head, size, types, nil
		case size > maxTypeBytes || len(head.read)+int(size) > maxTypeBytes:
			return head, 0, nil, fmt.Errorf("%w: its types have more than %d bytes", ErrTooLarge, maxTypeBytes)
		case -head.id < firstOwnType || types[-head.id] != nil:
			return head, 0, nil, errMalformed
		}
		start = len(head.read)
		if head.read, err = readMore(r, head.read, int(size)-len(head.value), nil); err != nil {
			return head, 0, nil, err
		}
		if types[-head.id], err = parseType(head.read[start:]); err != nil {
			return head, 0, nil, err
		}
	}
}

// readMore appends n bytes of r, unless there was an error before.
func readMore(r io.Reader, to []byte, n int, before error) ([]byte, error) {
	if before != nil {
		return to, before
	}
	to = slices.Grow(to, n)[:len(to)+n]
	_, err := io.ReadFull(r, to[len(to)-n:])
	return to, err
}
