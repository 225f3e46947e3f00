package store_test

import (
	"cmp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"weed/filer/store"
	"weed/internal/test/seeded"
)

// raw is any string, with many of the bytes that mean something in a name's text.
var raw = rapid.Map(rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 2, '/', 'a', 0xfe, 0xff}), 0, 5), func(b []byte) string { return string(b) })

// TestNameText: texts are in the order of names, come back as they were, and begin with those of the prefixes of keys only.
func TestNameText(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		a := store.Name{Key: raw.Draw(t, "key"), ID: raw.Draw(t, "id")}
		b := store.Name{Key: raw.Draw(t, "key"), ID: raw.Draw(t, "id")}
		if back, ok := store.ParseName(a.Text()); !ok || back != a {
			t.Fatalf("%q became %q, %v", a, back, ok)
		}
		if want := cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.ID, b.ID)); cmp.Compare(a.Text(), b.Text()) != want {
			t.Fatalf("%q and %q are in another order as texts", a, b)
		}
		if got, want := strings.HasPrefix(a.Text(), store.PrefixText(b.Key)), strings.HasPrefix(a.Key, b.Key); got != want {
			t.Fatalf("%q begins with %q: %v, want %v", a.Key, b.Key, got, want)
		}
	})
}

// TestBehind: all that have a prefix are before what is behind it, and nothing else is between.
func TestBehind(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		prefix, s := raw.Draw(t, "prefix"), raw.Draw(t, "string")
		behind := store.Behind(prefix)
		if got, want := s >= prefix && (behind == "" || s < behind), strings.HasPrefix(s, prefix); got != want {
			t.Fatalf("behind %q is %q; %q is before it: %v, want %v", prefix, behind, s, got, want)
		}
	})
}

func TestCommonPrefix(t *testing.T) {
	for _, c := range []struct{ key, prefix, delimiter, want string }{
		{"a/b/c", "", "/", "a/"}, {"a/b/c", "a/", "/", "a/b/"}, {"a/b/c", "a", "/", "a/"}, {"a/b", "a/", "/", ""}, {"a", "", "", ""},
		{"a--b--c", "a-", "--", "a--b--"}, {"/a", "", "/", "/"}, {"a//b", "a/", "/", "a//"},
	} {
		if got, ok := store.CommonPrefix(c.key, c.prefix, c.delimiter); got != c.want || ok != (c.want != "") {
			t.Errorf("%+v: %q, %v", c, got, ok)
		}
	}
}

// FuzzParseName feeds it anything: it refuses, or the name has the text that it was read from.
func FuzzParseName(f *testing.F) {
	f.Add("key\x00\x01id")
	f.Add("k\x00\xffey\x00\x01")
	f.Fuzz(func(t *testing.T, text string) {
		if name, ok := store.ParseName(text); ok && name.Text() != text {
			t.Errorf("%q became %q", text, name.Text())
		}
	})
}
