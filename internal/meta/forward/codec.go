package forward

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"weed/filer/store"
	"weed/internal/meta/fence"
)

// Protocol is the first byte of a connection, and the version of the protocol. The caller of Server.Serve takes it off.
const Protocol = 0x04

// ErrNotLeader says that a member does not serve an operation now, and that nothing has changed.
var ErrNotLeader = errors.New("this member is not the leader")

// kinds are the errors that keep their identity, by their number on the wire. If an error is of two kinds, it keeps both. Earlier releases
// ignore the kinds that were added at the end.
var kinds = []error{ErrNotLeader, store.ErrUnavailable, store.ErrNotFound, store.ErrNoParent, store.ErrNotDirectory, store.ErrIsDirectory,
	store.ErrNotEmpty, store.ErrConflict, store.ErrIntoItself, store.ErrClaimLost, store.ErrFull, store.ErrDamaged, store.ErrNoBucket,
	store.ErrBucketNotEmpty, store.ErrInBucket, store.ErrInTree, store.ErrNotCounted, store.ErrQuota, store.ErrNotExtended, store.ErrQueueFull,
	fence.ErrFenced, store.ErrDiskFull, store.ErrDiskFailed}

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

var (
	format = func() *codec.MsgpackHandle {
		h := &codec.MsgpackHandle{WriteExt: true}
		h.StructToArray, h.ErrorIfNoField = true, true
		return h
	}()
	encoders = sync.Pool{New: func() any { return codec.NewEncoderBytes(new([]byte), format) }}
	decoders = sync.Pool{New: func() any { return codec.NewDecoderBytes(nil, format) }}
)

func encode[T any](value *T) []byte {
	e, b := encoders.Get().(*codec.Encoder), make([]byte, 0, 256)
	e.ResetBytes(&b)
	e.MustEncode(value) // all types of this package can be encoded
	encoders.Put(e)
	return b
}

func decode[T any](b []byte, into *T) error {
	d := decoders.Get().(*codec.Decoder)
	defer decoders.Put(d)
	d.ResetBytes(b)
	if err := d.Decode(into); err != nil {
		return fmt.Errorf("a message of the group is malformed: %w", err)
	}
	return nil
}
