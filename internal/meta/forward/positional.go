package forward

import (
	"reflect"
	"sync"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// The encoding of protocol version 0, which is all that release 0.3.0 speaks: MessagePack, with structs as arrays. These arrays must never change.
// So every field that a struct gets after 0.3.0 needs the tag `codec:"-"`.
var (
	arrays = func() *codec.MsgpackHandle {
		h := &codec.MsgpackHandle{WriteExt: true}
		h.StructToArray, h.ErrorIfNoField = true, true
		return h
	}()
	encoders = sync.Pool{New: func() any { return codec.NewEncoderBytes(new([]byte), arrays) }}
	decoders = sync.Pool{New: func() any { return codec.NewDecoderBytes(nil, arrays) }}
)

func encodePositional[T any](value *T) []byte {
	e, b := encoders.Get().(*codec.Encoder), make([]byte, 0, messageBytes)
	e.ResetBytes(&b)
	e.MustEncode(value) // all types of this package can be encoded
	encoders.Put(e)
	return b
}

func decodePositional[T any](b []byte, into *T) error {
	d := decoders.Get().(*codec.Decoder)
	defer decoders.Put(d)
	d.ResetBytes(b)
	return d.Decode(into)
}

// lostField returns the name of a field that is set in v, and that the arrays have no place for. It returns "" if there is none.
func lostField(v reflect.Value) (name string) {
	switch t := v.Type(); {
	case shapeOf(t) == record:
		for i := 0; i < t.NumField() && name == ""; i++ {
			if f := t.Field(i); f.Tag.Get("codec") == "-" && !v.Field(i).IsZero() {
				return t.Name() + "." + f.Name
			}
			name = lostField(v.Field(i))
		}
	case t.Kind() == reflect.Slice && shapeOf(t.Elem()) == record:
		for i := 0; i < v.Len() && name == ""; i++ {
			name = lostField(v.Index(i))
		}
	}
	return name
}
