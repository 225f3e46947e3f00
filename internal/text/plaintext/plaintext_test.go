package plaintext

import (
	"bufio"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestDecode(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"empty", "", ""},
		{"one byte", "a", "a"},
		{"UTF-8", "é\nb\n", "é\nb\n"},
		{"UTF-8 with a mark", "\xEF\xBB\xBFé\nb", "é\nb"},
		{"two bytes of a mark", "\xEF\xBB", "\xEF\xBB"},
		{"a letter that begins like a mark", "\xEF\xBB\xBE", "\xEF\xBB\xBE"},
		{"a mark in the middle stays", "a\uFEFFb", "a\uFEFFb"},
		{"UTF-16, little endian", "\xFF\xFEa\x00\xE9\x00\n\x00", "aé\n"},
		{"UTF-16, big endian", "\xFE\xFF\x00a\x00\xE9\x00\n", "aé\n"},
		{"UTF-16 without a mark", "a\x00\xE9\x00", "aé"},
		{"UTF-16, big endian, without a mark", "\x00a\x00\xE9", "aé"},
		{"UTF-16 with a letter of four bytes", "\xFF\xFE\x3D\xD8\x00\xDE", "😀"},
		{"Windows", "a\r\n\r\nb\r\n", "a\n\nb\n"},
		{"Windows in UTF-16", "\xFF\xFEa\x00\r\x00\n\x00", "a\n"},
		{"old Macintosh", "a\r\rb\r", "a\n\nb\n"},
		{"mixed", "a\n\r\nb\n\n", "a\n\nb\n\n"},
		{"data", "\x00\x00\x01", "\x00\x00\x01"},
	} {
		if got := string(Decode([]byte(c.text))); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
		for how, r := range map[string]io.Reader{
			"byte by byte":       iotest.OneByteReader(strings.NewReader(c.text)),
			"the end with bytes": iotest.DataErrReader(strings.NewReader(c.text)),
		} {
			if got, err := io.ReadAll(NewReader(r)); err != nil || string(got) != c.want {
				t.Errorf("%s, %s: %q, %v, want %q", c.name, how, got, err, c.want)
			}
		}
	}
}

// TestLinesOfPipe: a line is there before the next one is written.
func TestLinesOfPipe(t *testing.T) {
	for _, mark := range []string{"", "\xEF\xBB\xBF"} {
		from, to := io.Pipe()
		lines := bufio.NewScanner(NewReader(from))
		for _, line := range []string{"a\n", "b\r\n", "c\r"} {
			go io.WriteString(to, mark+line)
			mark = ""
			if !lines.Scan() || lines.Text() != line[:1] {
				t.Fatalf("%q is read as %q, %v", line, lines.Text(), lines.Err())
			}
		}
		to.Close()
	}
}
