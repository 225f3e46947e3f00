package objects

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"
	"unsafe"

	"pgregory.net/rapid"

	"weed/filer/codec"
	"weed/internal/bucket/sse"
	"weed/internal/test/seeded"
)

// The tests of package objects_test stand in for a later release with these.
const laterField = unknownFields("\x64\x05later")

func (o *Object) SetLaterField()      { o.unknown = laterField }
func (o *Object) HasLaterField() bool { return o.unknown == laterField }
func (b *Bucket) SetLaterField()      { b.unknown = laterField }
func (b *Bucket) HasLaterField() bool { return b.unknown == laterField }

func TestGoldenFields(t *testing.T) {
	o := &Object{Modified: time.Unix(0, 0), HoldOff: true, Encryption: sse.Choice{KeyID: "arn", BucketKey: true}, unknown: laterField}
	head, _ := o.encode()
	if got, want := hex.EncodeToString(head), "8120"+"0000"+"000000000000"+"00"+"00"+"04"+"020101"+"040361726e"+"060101"+"64056c61746572"+"000000"+"00"+"0200"; got != want {
		t.Errorf("head\n%s, want\n%s", got, want)
	}
	b := &Bucket{Created: time.Unix(0, 0), unknown: laterField}
	if got, want := hex.EncodeToString(b.encode()), "85"+"000000"+"000000"+"00000000"+"0000"+"000000"+"01"+"64056c61746572"; got != want {
		t.Errorf("bucket\n%s, want\n%s", got, want)
	}
}

// TestUnknownFields draws fields of a later release. Optional ones come back byte by byte, and a required one is refused.
func TestUnknownFields(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		o, b := someObject.Draw(t, "object"), &Bucket{Created: time.Unix(0, 0)}
		o.HoldOff, o.Encryption.KeyID = rapid.Bool().Draw(t, "off"), someText.Draw(t, "id")
		numbers := rapid.SliceOfNDistinct(rapid.Uint64Min(1000), 1, 3, rapid.ID).Draw(t, "numbers")
		slices.Sort(numbers)
		var want error
		for _, n := range numbers {
			if o.unknown += unknownFields(storedField{n, "x" + someText.Draw(t, "text")}.append(nil)); n%2 == 1 {
				want = errLaterRelease
			}
		}
		b.unknown = o.unknown
		head, body := o.encode()
		back, err := decodeObject(head, body)
		_, listed := new(Object).decodeBrief(head)
		bucket, failure := decodeBucket("b", b.encode())
		if !errors.Is(err, want) || !errors.Is(listed, want) || !errors.Is(failure, want) {
			t.Fatalf("%v, %v, %v, want %v", err, listed, failure, want)
		}
		if want == nil {
			if again, _ := back.encode(); !bytes.Equal(again, head) || back.HoldOff != o.HoldOff || bucket.unknown != b.unknown {
				t.Fatalf("%x became %x; the bucket has %q", head, again, bucket.unknown)
			}
		}
	})
}

func FuzzFields(f *testing.F) {
	for _, seed := range []string{"\x01" + string(laterField), "\x02\x02\x01\x01\x04\x01a", "\x01\x03\x01a", "\x02\x04\x01a\x02\x01\x01", "\x01\x02\x01\x02", "\x00"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, stored []byte) {
		var o, again Object
		var err error
		d := codec.NewDecoder(stored)
		if o.unknown, err = objectFields.decode(d, &o); err != nil || !d.Done() {
			return
		}
		d = codec.NewDecoder(objectFields.append(nil, &o, o.unknown))
		if again.unknown, err = objectFields.decode(d, &again); err != nil || !d.Done() || !o.hasFields() || !reflect.DeepEqual(o, again) {
			t.Errorf("%+v came back as %+v, %v", o, again, err)
		}
	})
}

// fill gives a value that is not zero to every field, also to those that are not exported.
func fill(v reflect.Value) {
	v = reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem()
	switch v.Kind() {
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}

// A new field must either be copied by description, or be cleared there and named here.
func TestDescriptionForgetsNoField(t *testing.T) {
	ofOneWrite := []string{"Size", "ETag", "Modified", "VersionID", "Checksums", "Lock", "WriteID", "Parts", "Encryption", "veil", "content", "lineage", "version", "rowID"}
	var o Object
	fill(reflect.ValueOf(&o).Elem())
	copied := reflect.ValueOf(o.description()).Elem()
	for i := range copied.NumField() {
		if name := copied.Type().Field(i).Name; copied.Field(i).IsZero() != slices.Contains(ofOneWrite, name) {
			t.Errorf("%s: cleared is %v", name, copied.Field(i).IsZero())
		}
	}
}

// A new exported field must be stored, or be named here.
func TestCodecForgetsNoField(t *testing.T) {
	forgotten := func(v reflect.Value, encode func() []byte) (names []string) {
		var visit func(reflect.Value, string)
		visit = func(v reflect.Value, path string) {
			if v.Kind() == reflect.Struct && v.Type() != reflect.TypeFor[time.Time]() {
				for i := range v.NumField() {
					if f := v.Type().Field(i); f.IsExported() {
						visit(v.Field(i), path+"."+f.Name)
					}
				}
				return
			}
			before := encode()
			if fill(v); v.Kind() == reflect.Map {
				v.SetMapIndex(reflect.Zero(v.Type().Key()), reflect.Zero(v.Type().Elem()))
			} else if v.Kind() == reflect.Struct {
				v.Set(reflect.ValueOf(time.Unix(1, 0)))
			}
			if bytes.Equal(before, encode()) {
				names = append(names, path)
			}
		}
		visit(v.Elem(), "")
		return names
	}
	o, b := &Object{veil: &veil{}}, &Bucket{}
	got := forgotten(reflect.ValueOf(o), func() []byte { o.veil.etag = o.ETag; head, _ := o.encode(); return head })
	if got = append(got, forgotten(reflect.ValueOf(b), b.encode)...); !slices.Equal(got, []string{".Key", ".Encryption.Customer", ".Name"}) {
		t.Errorf("not stored: %v", got)
	}
}
