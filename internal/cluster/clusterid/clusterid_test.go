package clusterid

import (
	"errors"
	"testing"
)

func TestCompare(t *testing.T) {
	t.Parallel()
	first := New()
	second, rival := first.Next(), first.Next()
	third := second.Next()
	for _, row := range []struct {
		name string
		a, b ID
		want Relation
	}{
		{"itself", first, first, Same}, {"the next", second, first, Supersedes}, {"the one before", first, second, Superseded},
		{"two later", third, first, Supersedes}, {"another of the same survivors", second, rival, Rival},
		{"another one", first, New(), Strange}, {"none", first, ID{}, Strange}, {"after none", ID{}.Next(), ID{}, Strange},
	} {
		if got := row.a.Compare(row.b); got != row.want {
			t.Errorf("%s: %v, want %v", row.name, got, row.want)
		}
	}
	if first.Generation() != 0 || third.Generation() != 2 || (ID{}).Next().Generation() != 1 {
		t.Error("generations do not count")
	}
}

func FuzzParse(f *testing.F) {
	f.Add("")
	f.Add(New().Next().String())
	f.Add("00000000000000000000000000000000")
	f.Fuzz(func(t *testing.T, text string) {
		id, err := Parse(text)
		if err != nil && (!errors.Is(err, ErrMalformed) || !id.IsZero()) {
			t.Errorf("%q: %v, %v", text, id, err)
		}
		if again, err2 := Parse(id.String()); err2 != nil || again != id {
			t.Errorf("%q: %v does not come back: %v, %v", text, id, again, err2)
		}
	})
}

func TestUnrelated(t *testing.T) {
	t.Parallel()
	own := New()
	for other, want := range map[ID]bool{own: false, own.Next(): false, {}: false, New(): true} {
		if Unrelated(own.String(), other.String()) != want || Unrelated(other.String(), own.String()) != want {
			t.Errorf("%q and %q: want %t", own, other, want)
		}
	}
}
