package termtext

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestEscape(t *testing.T) {
	for text, want := range map[string]string{
		"a\u202eb\u009b\x1b[2J\r\n\t": `a\u202eb\u009b\u001b[2J\u000d\u000a\u0009`,
		"\u2066\u061c\u200f\u2028":    `\u2066\u061c\u200f\u2028`,
		"\x9b\U000e0041":              `\ufffd\udb40\udc41`,
		"größe 写真 👩\u200d💻 \ufffd":    "größe 写真 👩\u200d💻 \ufffd",
	} {
		if got := Escape(text); got != want {
			t.Errorf("%q: %q", text, got)
		}
	}
}

func FuzzWriter(f *testing.F) {
	f.Add("a\u202e写\U000e0041\x7f\xc2\x9b\xe2\x80")
	f.Fuzz(func(t *testing.T, text string) {
		var out bytes.Buffer
		w := NewWriter(&out)
		for _, c := range []byte(text + "\n") {
			_, _ = w.Write([]byte{c})
		}
		got := out.String()
		if got != string(EscapeLines([]byte(text+"\n"))) || !utf8.ValidString(got) ||
			strings.ContainsFunc(got, func(r rune) bool { return IsUnsafe(r) && r != '\n' && r != '\t' }) {
			t.Errorf("%q: %q", text, got)
		}
		var back string
		encoded, _ := json.Marshal(text)
		if err := json.Unmarshal(EscapeLines(encoded), &back); err != nil || back != string([]rune(text)) {
			t.Errorf("%q as JSON: %q, %v", text, back, err)
		}
	})
}
