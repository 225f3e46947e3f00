package objects

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"weed/filer/codec"
)

// Objects and buckets grow by numbered fields (filer/FORMAT.md). The number says what a reader does that does not know the field:
//
//   - An even number is optional. The reader skips the field, and keeps it in every rewrite of the row. So the field must not grant or deny anything,
//     and must stay true when an older release changes tags, locks, ACLs or settings, or copies the version in a restore or a rewind.
//   - An odd number is required. The reader refuses the row.
//
// A field with its zero value is not stored, so a row without such fields has the bytes of release 0.3.0. Numbers are never reused.

// objectFields and bucketFields are the fields that this release knows.
var (
	objectFields = fieldSet[Object]{
		flagField(1, func(o *Object) *bool { return &o.content.striped }),
		flagField(2, func(o *Object) *bool { return &o.HoldOff }),
		textField(4, func(o *Object) *string { return &o.Encryption.KeyID }),
		flagField(6, func(o *Object) *bool { return &o.Encryption.BucketKey }),
	}
	bucketFields = fieldSet[Bucket]{
		flagField(1, func(b *Bucket) *bool { return &b.ForeignIDs }),
		flagField(2, func(b *Bucket) *bool { return &b.MFADeleteOff }),
		flagField(3, func(b *Bucket) *bool { return &b.Importing }),
		flagField(4, func(b *Bucket) *bool { return &b.Encryption.BlocksNone }),
		{5, func(b *Bucket) string { return b.Site.encode() }, func(b *Bucket, text string) { b.Site = decodeSite(text) }},
		textField(6, func(b *Bucket) *string { return &b.ImportedFrom }),
		flagField(7, func(b *Bucket) *bool { return &b.DropsSlash }),
	}
)

// errLaterRelease says that a row has a required field that this release does not know.
var errLaterRelease = fmt.Errorf("%w: a later release has written it, so upgrade weed on this server", errValue)

// A field joins a number with a place in a T. Its stored form is a text, which is "" for the zero value.
type field[T any] struct {
	number uint64
	get    func(*T) string
	set    func(*T, string)
}

func textField[T any](number uint64, at func(*T) *string) field[T] {
	return field[T]{number, func(in *T) string { return *at(in) }, func(in *T, text string) { *at(in) = text }}
}

func flagField[T any](number uint64, at func(*T) *bool) field[T] {
	get := func(in *T) string {
		if *at(in) {
			return "\x01"
		}
		return ""
	}
	return field[T]{number, get, func(in *T, text string) { *at(in) = text != "" }}
}

// storedField is a field in its stored form.
type storedField struct {
	number uint64
	text   string
}

// unknownFields are the optional fields of a later release, in their stored form and without their count. A string keeps them immutable.
type unknownFields string

func (f storedField) append(b []byte) []byte {
	return codec.AppendText(binary.AppendUvarint(b, f.number), f.text)
}

type fieldSet[T any] []field[T]

// anySet reports whether a known field has a value.
func (s fieldSet[T]) anySet(in *T) bool {
	return slices.ContainsFunc(s, func(f field[T]) bool { return f.get(in) != "" })
}

// clearOptional gives the known optional fields their zero values.
func (s fieldSet[T]) clearOptional(in *T) {
	for _, f := range s {
		if f.number%2 == 0 {
			f.set(in, "")
		}
	}
}

// append writes the known fields that have a value, and the unknown fields, in order of their numbers.
func (s fieldSet[T]) append(b []byte, in *T, unknown unknownFields) []byte {
	var all []storedField
	for d := codec.NewDecoder([]byte(unknown)); !d.Done() && !d.Bad(); {
		all = append(all, storedField{d.Uvarint(), d.Text()})
	}
	for _, f := range s {
		if text := f.get(in); text != "" {
			all = append(all, storedField{f.number, text})
		}
	}
	slices.SortFunc(all, func(a, b storedField) int { return cmp.Compare(a.number, b.number) })
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, f := range all {
		b = f.append(b)
	}
	return b
}

// decode reads what append has written. Damage shows in d. Errors: errLaterRelease.
func (s fieldSet[T]) decode(d *codec.Decoder, into *T) (unknownFields, error) {
	const shortestField = 3
	var unknown []byte
	n, last := d.Count(shortestField), uint64(0)
	if n == 0 {
		d.Fail()
	}
	for range n {
		f := storedField{d.Uvarint(), d.Text()}
		switch i := slices.IndexFunc(s, func(known field[T]) bool { return known.number == f.number }); {
		case f.number <= last || f.text == "":
			d.Fail()
			return "", nil
		case i >= 0:
			if s[i].set(into, f.text); s[i].get(into) != f.text {
				d.Fail()
			}
		case f.number%2 == 1:
			return "", fmt.Errorf("%w (field %d)", errLaterRelease, f.number)
		default:
			unknown = f.append(unknown)
		}
		last = f.number
	}
	return unknownFields(unknown), nil
}

func (o *Object) hasFields() bool { return o.unknown != "" || objectFields.anySet(o) }

func (b *Bucket) hasFields() bool { return b.unknown != "" || bucketFields.anySet(b) }
