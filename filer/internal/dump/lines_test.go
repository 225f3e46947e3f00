package dump

import (
	"bufio"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"weed/internal/text/plaintext"
)

// trickle returns a text in small pieces, as a slow network does.
type trickle struct {
	text       io.Reader
	pieceBytes int
}

func (r trickle) Read(p []byte) (int, error) {
	return r.text.Read(p[:min(len(p), r.pieceBytes)])
}

func TestLinesDoNotDependOnThePiecesOfTheBody(t *testing.T) {
	draw := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		var want, got []string
		for range draw.IntN(8) {
			want = append(want, strings.Repeat("a", draw.IntN(40)))
		}
		want = append(want, "last")
		text := strings.Join(want, []string{"\n", "\r\n"}[draw.IntN(2)]) + []string{"", "\n"}[draw.IntN(2)]
		pieces := trickle{strings.NewReader(text), 1 + draw.IntN(60)}
		for lines := scanLines(pieces); lines.Scan(); {
			got = append(got, lines.Text())
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%q in pieces of %d bytes has the lines %q", text, pieces.pieceBytes, got)
		}
	}
}

func FuzzLines(f *testing.F) {
	for _, text := range []string{"", "long line\na\nb\n", "a\r\n\r\nb\rc", "\xef\xbb\xbfa\nb", "\xff\xfea\x00\n\x00b\x00"} {
		f.Add(text, uint8(3))
	}
	f.Fuzz(func(t *testing.T, text string, pieceBytes uint8) {
		got := scanLines(trickle{strings.NewReader(text), 1 + int(pieceBytes)})
		want := bufio.NewScanner(plaintext.NewReader(strings.NewReader(text)))
		want.Buffer(nil, maxEntryLine)
		for more := true; more; {
			if more = want.Scan(); got.Scan() != more || got.Text() != want.Text() {
				t.Fatalf("a line is %q, want %q", got.Text(), want.Text())
			}
		}
	})
}
