package wire

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// fill sets every field, those of structs in it too, to a value by chance that is not zero.
func fill(t *testing.T, v reflect.Value, rng *rand.Rand) {
	for i := range v.NumField() {
		switch f := v.Field(i); f.Kind() {
		case reflect.Struct:
			fill(t, f, rng)
		case reflect.String:
			f.SetString(string(rune('a' + rng.IntN(26))))
		case reflect.Bool:
			f.SetBool(true)
		case reflect.Int, reflect.Int64:
			f.SetInt(1 + rng.Int64N(1<<40))
		case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
			f.SetUint(1 + rng.Uint64N(1<<f.Type().Bits()-1))
		default:
			t.Fatalf("%s: say here how a %s is filled in, and pack it", v.Type().Field(i).Name, f.Kind())
		}
	}
}

// Whatever is added to VolumeInfo has to be packed, too.
func TestEveryFieldIsPacked(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	all := []VolumeInfo{{}, {ID: 7, InSync: true}, {ID: 8, ReadOnly: true}}
	for range 100 {
		var v VolumeInfo
		fill(t, reflect.ValueOf(&v).Elem(), rng)
		all = append(all, v)
	}
	got, err := UnpackVolumes(PackVolumes(nil, all))
	if err != nil {
		t.Fatal(err)
	}
	for i := range all {
		if got[i] != all[i] {
			t.Fatalf("copy %d came back as\n%+v, was\n%+v", i, got[i], all[i])
		}
	}
}

// Numbers that a later version adds are passed over.
func TestUnknownFieldsAreSkipped(t *testing.T) {
	packed := []byte{6, 8, 7, 0xa8, 0x6, 9, 0} // Id 7, field 101 = 9, and a bad tag
	if _, err := UnpackVolumes(packed); err == nil {
		t.Error("a bad tag was taken")
	}
	packed = []byte{5, 8, 7, 0xa8, 0x6, 9}
	if got, err := UnpackVolumes(packed); err != nil || !slices.Equal(got, []VolumeInfo{{ID: 7}}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func FuzzUnpackVolumes(f *testing.F) {
	f.Add(PackVolumes(nil, []VolumeInfo{{ID: 7, Collection: "c", InSync: true}, {ID: 8, SizeBytes: 1 << 40}}))
	f.Fuzz(func(t *testing.T, packed []byte) {
		volumes, err := UnpackVolumes(packed)
		if err != nil {
			return
		}
		again, err := UnpackVolumes(PackVolumes(nil, volumes))
		if err != nil || !slices.Equal(again, volumes) {
			t.Errorf("%+v came back as %+v, %v", volumes, again, err)
		}
	})
}

func BenchmarkUnpackVolumes(b *testing.B) {
	all := make([]VolumeInfo, 100)
	for i := range all {
		all[i] = VolumeInfo{ID: uint32(i*7919 + 1), SizeBytes: 12345678901, Version: 3, FileCount: 123456, ModifiedAtSecond: 1797830000,
			MaxKey: 123456789012, LogLength: 12345678901, CopyEpoch: 3, WholeIn: 3, InSync: true}
	}
	packed := PackVolumes(nil, all)
	for b.Loop() {
		if _, err := UnpackVolumes(packed); err != nil {
			b.Fatal(err)
		}
	}
}
