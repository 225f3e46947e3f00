package forward

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"weed/filer/store"
	"weed/internal/meta/fence"
)

// Protocol is the first byte of a connection, in every version. The caller of Server.Serve takes it off.
const Protocol = 0x04

// ErrNotLeader says that a member does not serve an operation now, and that nothing has changed.
var ErrNotLeader = errors.New("this member is not the leader")

// These two frame what a leader of an earlier release refuses. Nothing has changed then.
var (
	errUnknown = errors.New("the group does not know")
	errUpgrade = errors.New("upgrade its members first")
)

// kinds are the errors that keep their identity, by their number on the wire. If an error is of two kinds, it keeps both. Earlier releases
// ignore the kinds that were added at the end.
var kinds = []error{ErrNotLeader, store.ErrUnavailable, store.ErrNotFound, store.ErrNoParent, store.ErrNotDirectory, store.ErrIsDirectory,
	store.ErrNotEmpty, store.ErrConflict, store.ErrIntoItself, store.ErrClaimLost, store.ErrFull, store.ErrDamaged, store.ErrNoBucket,
	store.ErrBucketNotEmpty, store.ErrInBucket, store.ErrInTree, store.ErrNotCounted, store.ErrQuota, store.ErrNotExtended, store.ErrQueueFull,
	fence.ErrFenced, store.ErrDiskFull, store.ErrDiskFailed, fence.ErrRestoring}

// remoteError is an error of the other end. The zero value stands for none.
type remoteError struct {
	Text  string
	Kinds uint32 // a bit for each of kinds
}

func describe(err error) (e remoteError) {
	if err == nil {
		return e
	}
	for i, kind := range kinds {
		if errors.Is(err, kind) {
			e.Kinds |= 1 << i
		}
	}
	e.Text = err.Error()
	return e
}

func (e remoteError) Error() string { return e.Text }

func (e remoteError) Is(target error) bool {
	i := slices.Index(kinds, target)
	return i >= 0 && e.Kinds&(1<<i) != 0
}

// reply has a result even with an error, because a sweep has both.
type reply[R any] struct {
	Error  remoteError
	Result R
}

// version is that of the protocol. The two ends of a link use the highest version that both know.
type version byte

const (
	positional version = iota // see positional.go
	numbered                  // see numbered.go

	latestVersion = numbered
)

const messageBytes = 256 // most messages are shorter

func encode[T any](v version, value *T) []byte {
	if v == positional {
		return encodePositional(value)
	}
	return appendValue(make([]byte, 0, messageBytes), reflect.ValueOf(value).Elem())
}

func decode[T any](v version, b []byte, into *T, unknown unknownFields) (err error) {
	if v == positional {
		err = decodePositional(b, into)
	} else {
		r := reader{rest: b, unknown: unknown}
		if r.value(reflect.ValueOf(into).Elem()); len(r.rest) > 0 {
			r.fail(errMalformed)
		}
		err = r.err
	}
	if err != nil && !errors.Is(err, errUnknown) {
		return fmt.Errorf("a message of the group is malformed: %w", err)
	}
	return err
}
