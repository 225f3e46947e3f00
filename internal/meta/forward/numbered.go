package forward

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"time"
)

// The encoding of protocol version 1. A field's number is its place in its struct, from 1 on. A field with the zero value is left out.
//
//	number  a uvarint; a signed number in zigzag form
//	text    a uvarint length, and so many bytes. A time is its MarshalBinary in UTC
//	record  fields, and a zero byte. A field is a uvarint of number<<2 | shape, and its value
//	list    a uvarint of count<<2 | the shape of the items, and the items. A map is a list of records with the fields 1 and 2
//
// The shapes let a reader skip a field that it does not know.
type shape uint64

const (
	number shape = iota
	text
	record
	list

	shapeBits = 2
	maxDepth  = 16 // of a field that is skipped
	// eagerItems bounds what a count allocates before the items have been read.
	eagerItems = 1024
)

var (
	timeType     = reflect.TypeFor[time.Time]()
	errMalformed = errors.New("it ends early, or has a field of another type")
)

func shapeOf(t reflect.Type) shape {
	switch kind := t.Kind(); {
	case kind == reflect.String, kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8, t == timeType:
		return text
	case kind == reflect.Slice, kind == reflect.Map:
		return list
	case kind == reflect.Struct:
		return record
	}
	return number
}

func appendTag(b []byte, n int, s shape) []byte {
	return binary.AppendUvarint(b, uint64(n)<<shapeBits|uint64(s))
}

func appendField(b []byte, n int, v reflect.Value) []byte {
	if v.IsZero() { // an empty slice that is not nil is sent: stores tell the two apart
		return b
	}
	return appendValue(appendTag(b, n, shapeOf(v.Type())), v)
}

// appendValue panics on a type that has no shape. TestFieldNumbers visits all types of the protocol.
func appendValue(b []byte, v reflect.Value) []byte {
	switch kind := v.Kind(); {
	case kind == reflect.String:
		return append(binary.AppendUvarint(b, uint64(v.Len())), v.String()...)
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		return append(binary.AppendUvarint(b, uint64(v.Len())), v.Bytes()...)
	case kind == reflect.Slice:
		b = appendTag(b, v.Len(), shapeOf(v.Type().Elem()))
		for i := range v.Len() {
			b = appendValue(b, v.Index(i))
		}
		return b
	case kind == reflect.Map:
		b = appendTag(b, v.Len(), record)
		for entry := v.MapRange(); entry.Next(); {
			b = append(appendField(appendField(b, 1, entry.Key()), 2, entry.Value()), 0)
		}
		return b
	case kind == reflect.Struct && v.Type() == timeType:
		data, _ := v.Interface().(time.Time).UTC().MarshalBinary() // only a zone can fail
		return append(binary.AppendUvarint(b, uint64(len(data))), data...)
	case kind == reflect.Struct:
		for i := range v.NumField() {
			b = appendField(b, i+1, v.Field(i))
		}
		return append(b, 0)
	case kind == reflect.Bool && v.Bool():
		return append(b, 1)
	case kind == reflect.Bool:
		return append(b, 0)
	case v.CanInt():
		return binary.AppendVarint(b, v.Int())
	}
	return binary.AppendUvarint(b, v.Uint())
}

// unknownFields says what a reader does with a field of a later release.
type unknownFields bool

const (
	// refuse is for arguments: a leader must not ignore a condition of a change.
	refuse unknownFields = false
	// skip is for results and the status.
	skip unknownFields = true
)

// reader decodes one message. After an error it reads only zeros.
type reader struct {
	rest    []byte
	unknown unknownFields
	err     error
}

func (r *reader) fail(err error) {
	if r.rest = nil; r.err == nil {
		r.err = err
	}
}

func (r *reader) number() uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 {
		r.fail(errMalformed)
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *reader) tag() (uint64, shape) {
	n := r.number()
	return n >> shapeBits, shape(n & (1<<shapeBits - 1))
}

// text returns bytes of the message, which the caller has to copy.
func (r *reader) text() (b []byte) {
	n := r.number()
	if n > uint64(len(r.rest)) {
		r.fail(errMalformed)
		return nil
	}
	b, r.rest = r.rest[:n], r.rest[n:]
	return b
}

func (r *reader) count(items shape) int {
	n, s := r.tag()
	if s != items || n > uint64(len(r.rest)) {
		r.fail(errMalformed)
		return 0
	}
	return int(n)
}

func (r *reader) value(v reflect.Value) {
	switch kind := v.Kind(); {
	case kind == reflect.String:
		v.SetString(string(r.text()))
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		v.SetBytes(append([]byte{}, r.text()...))
	case kind == reflect.Slice:
		n := r.count(shapeOf(v.Type().Elem()))
		v.Set(reflect.MakeSlice(v.Type(), 0, min(n, eagerItems)))
		for i := 0; i < n && r.err == nil; i++ {
			v.Grow(1)
			v.SetLen(i + 1)
			r.value(v.Index(i))
		}
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for n := r.count(record); n > 0 && r.err == nil; n-- {
			entry := []reflect.Value{reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()}
			r.fields(v.Type(), len(entry), func(i int) reflect.Value { return entry[i] })
			v.SetMapIndex(entry[0], entry[1])
		}
	case kind == reflect.Struct && v.Type() == timeType:
		if v.Addr().Interface().(*time.Time).UnmarshalBinary(r.text()) != nil {
			r.fail(errMalformed)
		}
	case kind == reflect.Struct:
		r.fields(v.Type(), v.NumField(), v.Field)
	default:
		r.scalar(v)
	}
}

func (r *reader) scalar(v reflect.Value) {
	n := r.number()
	switch signed := int64(n>>1) ^ -int64(n&1); {
	case v.Kind() == reflect.Bool && n <= 1:
		v.SetBool(n == 1)
	case v.CanInt() && !v.OverflowInt(signed):
		v.SetInt(signed)
	case v.CanUint() && !v.OverflowUint(n):
		v.SetUint(n)
	default:
		r.fail(errMalformed)
	}
}

func (r *reader) fields(of reflect.Type, known int, field func(int) reflect.Value) {
	for n, s := r.tag(); n != 0; n, s = r.tag() {
		switch {
		case n <= uint64(known):
			if v := field(int(n - 1)); shapeOf(v.Type()) == s {
				r.value(v)
			} else {
				r.fail(errMalformed)
			}
		case r.unknown == skip:
			r.skip(s, maxDepth)
		default:
			r.fail(fmt.Errorf("%w field %d of %s: %w", errUnknown, n, of, errUpgrade))
		}
	}
}

func (r *reader) skip(s shape, depth int) {
	switch {
	case depth == 0:
		r.fail(errMalformed)
	case s == number:
		r.number()
	case s == text:
		r.text()
	case s == record:
		for n, s := r.tag(); n != 0; n, s = r.tag() {
			r.skip(s, depth-1)
		}
	default:
		for n, s := r.tag(); n > 0 && r.err == nil; n-- {
			r.skip(s, depth-1)
		}
	}
}
