package secret

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"weed/internal/test/seeded"
)

// pinned is what files in the field hold, and what was sealed with it.
const (
	pinnedText   = "weed-secret-1-aaaqeayeaudaocajbifqydiob4ibceqtcqkrmfyydenbwha5dypwgdonfe"
	pinnedID     = "064f204d6c40bb0d"
	pinnedKey    = "8438f9f97483541c20f3a93ffa8dfbd13fc7ef8f524a37054ab9cff614a1d1aa"
	pinnedSealed = "01064f204d6c40bb0d2e1ba5ca600a731af2663fce7bd299d1a5d8af839c9dce88edfdd01fb9a3770bfdb570"
)

// TestFormats: what one release wrote, all later ones read.
func TestFormats(t *testing.T) {
	s, err := Parse(pinnedText)
	if err != nil {
		t.Fatal(err)
	}
	sealed, err := hex.DecodeString(pinnedSealed)
	if err != nil {
		t.Fatal(err)
	}
	content, err := s.Open("test", sealed, []byte("about"))
	if got := hex.EncodeToString(s.Key("test")); err != nil || string(content) != "content" || s.ID() != pinnedID || got != pinnedKey || s.Text() != pinnedText {
		t.Errorf("%q, %v; id %s, key %s, text %s", content, err, s.ID(), got, s.Text())
	}
}

// TestSealed: nothing opens but what was sealed, for its purpose, with what it is about.
func TestSealed(t *testing.T) {
	s, other := New(), New()
	seeded.Check(t, func(t *rapid.T) {
		content, about := rapid.SliceOf(rapid.Byte()).Draw(t, "content"), rapid.SliceOf(rapid.Byte()).Draw(t, "about")
		sealed := s.Seal("a", content, about)
		if got, err := s.Open("a", sealed, about); err != nil || !bytes.Equal(got, content) {
			t.Fatalf("%x, %v", got, err)
		}
		if _, err := s.Open("b", sealed, about); !errors.Is(err, ErrBroken) {
			t.Fatal("for another purpose:", err)
		}
		if _, err := s.Open("a", sealed, append(about, 0)); !errors.Is(err, ErrBroken) {
			t.Fatal("about something else:", err)
		}
		if _, err := other.Open("a", sealed, about); !errors.Is(err, ErrOther) || !strings.Contains(err.Error(), s.ID()) {
			t.Fatal("with another secret:", err)
		}
		if _, err := s.Open("a", sealed[:rapid.IntRange(0, len(sealed)-1).Draw(t, "cut")], about); !errors.Is(err, ErrBroken) {
			t.Fatal("cut short:", err)
		}
		sealed[rapid.IntRange(0, len(sealed)-1).Draw(t, "at")] ^= 1 << rapid.IntRange(0, 7).Draw(t, "bit")
		if got, err := s.Open("a", sealed, about); err == nil {
			t.Fatalf("a flipped bit gives %x", got)
		}
	})
}

func TestParse(t *testing.T) {
	text := New().Text()
	s, err := Parse("\n " + strings.ToUpper(text[len(textPrefix)+2:]))
	if s != nil || !errors.Is(err, ErrMalformed) {
		t.Errorf("without its beginning: %v", err)
	}
	if s, err := Parse(" " + text + "\r\n"); err != nil || s.Text() != text {
		t.Error(err)
	}
	wrong := byte('a')
	if text[30] == wrong {
		wrong = 'b'
	}
	for given, want := range map[string]error{
		"": ErrMalformed, "weed-secret-1": ErrMalformed, "weed-secret-1-": ErrMalformed, text[:len(text)-1]: ErrMalformed, text + "a": ErrMalformed,
		text[:30] + string(wrong) + text[31:]: ErrMalformed, "weed-secret-2-whatever": ErrNewer,
	} {
		if _, err := Parse(given); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", given, err, want)
		}
	}
}

// TestSeveral: of several lines the first seals, and what the others have sealed opens.
func TestSeveral(t *testing.T) {
	older, newer := New(), New()
	both, err := Parse("# the new one\n" + newer.Text() + "\n\n  " + older.Text() + "\r\n")
	if err != nil || len(both.All()) != 2 || both.ID() != newer.ID() || both.Text() != newer.Text() {
		t.Fatal(both, err)
	}
	if content, err := both.Open("a", older.Seal("a", []byte("x"), nil), nil); err != nil || string(content) != "x" {
		t.Errorf("what the second sealed: %q, %v", content, err)
	}
	if _, err := newer.Open("a", both.Seal("a", nil, nil), nil); err != nil {
		t.Errorf("not sealed by the first: %v", err)
	}
	if _, err := both.Open("a", New().Seal("a", nil, nil), nil); !errors.Is(err, ErrOther) {
		t.Errorf("sealed by a third: %v", err)
	}
	for text, want := range map[string]error{
		"# nothing": ErrMalformed, newer.Text() + "\nhello": ErrMalformed, newer.Text() + "\nweed-secret-2-x": ErrNewer,
		strings.Repeat(newer.Text()+"\n", maxSecrets+1): ErrMalformed,
	} {
		if _, err := Parse(text); !errors.Is(err, want) || strings.Contains(err.Error(), newer.Text()[20:]) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(pinnedText)
	f.Fuzz(func(t *testing.T, text string) {
		if s, err := Parse(text); err == nil && len(strings.Fields(text)) == 1 && s.Text() != strings.ToLower(strings.TrimSpace(text)) {
			t.Fatalf("%q is %q", text, s.Text())
		}
	})
}

// TestPrinted: whatever prints a secret by mistake shows its id.
func TestPrinted(t *testing.T) {
	s := New()
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%x", "%d", "%q"} {
		if got := fmt.Sprintf(verb, s); got != "secret "+s.ID() {
			t.Errorf("%s prints %s", verb, got)
		}
	}
}

func TestFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data", "cluster.secret")
	if _, err := Read(path); !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	found := make([]*Secret, 8)
	for i := range found {
		all.Go(func() { found[i], _, _ = ReadOrMake(path) })
	}
	all.Wait()
	for _, s := range found {
		if s == nil || s.Text() != found[0].Text() {
			t.Fatal("several secrets in one file")
		}
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
	if left, err := os.ReadDir(filepath.Dir(path)); err != nil || len(left) != 1 {
		t.Errorf("%v, %v", left, err)
	}
	copied := filepath.Join(t.TempDir(), "copied") // by an editor
	if err := os.WriteFile(copied, []byte("\uFEFF"+found[0].Text()+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if s, err := Read(copied); err != nil || s.Text() != found[0].Text() {
		t.Errorf("%v, %v", s, err)
	}
	if err := Write(path, New()); !errors.Is(err, fs.ErrExist) {
		t.Errorf("a secret was replaced: %v", err)
	}
	for mode, want := range map[fs.FileMode]struct{ shared, refused bool }{
		0o600: {}, 0o400: {}, 0o440: {shared: true}, 0o660: {shared: true}, 0o770 | fs.ModeSetgid: {shared: true},
		0o604: {refused: true}, 0o602: {refused: true}, 0o664: {shared: true, refused: true},
	} {
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
		_, _, err := ReadOrMake(path)
		if (err != nil) != want.refused || err != nil && !strings.Contains(err.Error(), "chmod 600 "+path) || SharedWithGroup(path) != want.shared {
			t.Errorf("mode %v: %v, shared: %v", mode, err, SharedWithGroup(path))
		}
	}
	if err := errors.Join(os.Chmod(path, 0o600), os.WriteFile(path, []byte("hello"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := ReadOrMake(path); !errors.Is(err, ErrMalformed) || !strings.Contains(err.Error(), path) {
		t.Error("malformed:", err)
	}
}
