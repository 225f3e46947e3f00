package unpack

import (
	"errors"
	"fmt"
	"reflect"
)

// This file follows "Encoding Details" in the documentation of encoding/gob. It refuses interfaces, maps and complex numbers, which no
// message of this project has.

var errMalformed = errors.New("it is no valid message")

// The ids of gob's own types.
const (
	boolType, floatType   = 1, 4 // these and the ids between them are single numbers
	bytesType, stringType = 5, 6
	firstOwnType          = 64
)

const maxDepth = 32

// A cursor reads numbers and texts. After an error it returns zeros.
type cursor struct {
	rest []byte
	err  error
}

func (c *cursor) fail(err error) {
	if c.rest = nil; c.err == nil {
		c.err = err
	}
}

func (c *cursor) take(n uint64) (taken []byte) {
	if n > uint64(len(c.rest)) {
		c.fail(errMalformed)
		return nil
	}
	taken, c.rest = c.rest[:n], c.rest[n:]
	return taken
}

func (c *cursor) number() (n uint64) {
	first := c.take(1)
	switch {
	case first == nil:
		return 0
	case first[0] <= 0x7f:
		return uint64(first[0])
	case first[0] < 0x100-8:
		c.fail(errMalformed)
	}
	for _, b := range c.take(uint64(-first[0])) {
		n = n<<8 | uint64(b)
	}
	return n
}

func signed(n uint64) int64 {
	if n&1 != 0 {
		return ^int64(n >> 1)
	}
	return int64(n >> 1)
}

// fields calls read with the number of each field that a struct of count fields has.
func (c *cursor) fields(count int, read func(field int)) {
	for field := -1; c.err == nil; {
		delta := c.number()
		if delta == 0 {
			return
		}
		if delta >= uint64(count-field) {
			c.fail(errMalformed)
			return
		}
		field += int(delta)
		read(field)
	}
}

// The kinds of type, by their field in a definition. The later fields are for types that encode themselves as bytes.
const (
	arrayKind = iota
	sliceKind
	structKind
	mapKind
	kindCount = 7
)

// wireType is a type as the sender has defined it.
type wireType struct {
	kind    int
	element int64
	fields  []wireField
}

type wireField struct {
	name string
	id   int64
}

func (c *cursor) nameAndID() (f wireField) {
	c.fields(2, func(field int) {
		if field == 0 {
			f.name = string(c.take(c.number()))
		} else {
			f.id = signed(c.number())
		}
	})
	return f
}

// parseType refuses a definition with several kinds, because the decoder might choose another one.
func parseType(definition []byte) (*wireType, error) {
	c, t, kinds := cursor{rest: definition}, &wireType{}, 0
	c.fields(kindCount, func(kind int) {
		t.kind, kinds = kind, kinds+1
		c.fields(3, func(field int) {
			switch {
			case field == 0:
				c.nameAndID()
			case field == 1 && kind == structKind:
				for n := c.number(); n > 0 && c.err == nil; n-- {
					t.fields = append(t.fields, c.nameAndID())
				}
			case field == 1 && kind <= sliceKind:
				t.element = signed(c.number())
			case field == 2 && kind == arrayKind:
				c.number() // each value repeats the length
			default:
				c.fail(errMalformed)
			}
		})
	})
	if c.err != nil || kinds != 1 || t.kind == mapKind || len(c.rest) > 0 {
		return nil, errMalformed
	}
	return t, nil
}

// A walker adds up the memory that a value will take.
type walker struct {
	cursor
	types map[int64]*wireType
	left  int64
	known map[fieldOf]reflect.Type
}

type fieldOf struct {
	holder reflect.Type
	name   string
}

func (w *walker) spend(bytes uint64) {
	if w.left -= int64(bytes); w.left < 0 {
		w.fail(fmt.Errorf("%w: it has too many elements", ErrTooLarge))
	}
}

// value passes one value. into is the type that receives it, or nil if the decoder skips it.
func (w *walker) value(id int64, into reflect.Type, depth int) {
	for ; into != nil && into.Kind() == reflect.Pointer; into = into.Elem() {
		w.spend(uint64(into.Elem().Size()))
	}
	switch t := w.types[id]; {
	case id >= boolType && id <= floatType:
		w.number()
	case id == bytesType, id == stringType, t != nil && t.kind > mapKind:
		w.spend(uint64(len(w.take(w.number()))))
	case t == nil, depth > maxDepth, depth == 0 && t.kind != structKind:
		w.fail(errMalformed)
	case t.kind == structKind:
		w.fields(len(t.fields), func(i int) { w.value(t.fields[i].id, w.fieldType(into, t.fields[i].name), depth+1) })
	default:
		w.elements(t, into, depth)
	}
}

func (w *walker) elements(t *wireType, into reflect.Type, depth int) {
	n := w.number()
	if n > uint64(len(w.rest)) { // each element has at least one byte
		w.fail(errMalformed)
	}
	var element reflect.Type
	if into != nil && (into.Kind() == reflect.Slice || into.Kind() == reflect.Array) {
		if element = into.Elem(); into.Kind() == reflect.Slice && w.err == nil {
			w.spend(n * uint64(element.Size()))
		}
	}
	for ; n > 0 && w.err == nil; n-- {
		w.value(t.element, element, depth+1)
	}
}

// fieldType returns nil if the struct has no such field.
func (w *walker) fieldType(holder reflect.Type, name string) reflect.Type {
	if holder == nil || holder.Kind() != reflect.Struct {
		return nil
	}
	t, found := w.known[fieldOf{holder, name}]
	if !found {
		if w.known == nil {
			w.known = map[fieldOf]reflect.Type{}
		}
		field, _ := holder.FieldByName(name)
		t, w.known[fieldOf{holder, name}] = field.Type, field.Type
	}
	return t
}
