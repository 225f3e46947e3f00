package trust

import (
	"errors"
	"slices"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/security/secret"
)

func TestMemoAllowsNoMoreThanTheToken(t *testing.T) {
	first := blob.FileID{Volume: 3, Key: 100, Cookie: 0xabcd}
	type request struct {
		trust *Trust
		use   Use
		token []byte
		fid   blob.FileID
	}
	for name, change := range map[string]func(*request){
		"another blob":      func(r *request) { r.fid.Key += 2 },
		"another use":       func(r *request) { r.use = Manifest },
		"other claims":      func(r *request) { r.token[len(header)+12] ^= 1 },
		"another signature": func(r *request) { r.token[len(r.token)-5] ^= 1 },
		"a short token":     func(r *request) { r.token = r.token[:3] },
		"a changed secret":  func(r *request) { r.trust.current.Store(derive(secret.New())) },
		"later":             func(r *request) { r.trust.now = func() time.Time { return time.Now().Add(Life + leeway) } },
	} {
		t.Run(name, func(t *testing.T) {
			var m Memo
			r := request{trust: New(secret.New(), Required), use: Write, fid: first}
			r.token = []byte(r.trust.SignFor("alice", Write, first, 2, Life))
			for range 2 {
				if who, err := r.trust.CheckWith(&m, r.use, string(r.token), r.fid); who != "alice" || err != nil || !m.holds(string(r.token)) {
					t.Fatalf("the right token: %q, %v", who, err)
				}
			}
			change(&r)
			for range 2 { // a refused token is not remembered as a good one
				if _, err := r.trust.CheckWith(&m, r.use, string(r.token), r.fid); !errors.Is(err, ErrToken) {
					t.Fatalf("got %v, want ErrToken", err)
				}
			}
		})
	}
}

func TestEachTokenHasItsOwnSubject(t *testing.T) {
	trust, fid := New(secret.New(), Required), blob.FileID{Volume: 3, Key: 100, Cookie: 0xabcd}
	names := []string{"alice", "alice", "bobby", "", "a b", "a+b", "a%2Bb", "alice"}
	got := make([]string, len(names))
	for i, name := range names {
		var err error
		if got[i], err = trust.Check(Write, trust.SignFor(name, Write, fid, 1, Life), fid); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(got, names) {
		t.Errorf("got %q, want %q", got, names)
	}
}
