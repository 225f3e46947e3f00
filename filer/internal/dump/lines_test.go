package dump

import (
	"bufio"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// trickle returns a text in small pieces, as a slow network does, until its context ends.
type trickle struct {
	ctx        context.Context
	text       io.Reader
	pieceBytes int
}

func (r trickle) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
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
		pieces := trickle{t.Context(), strings.NewReader(text), 1 + draw.IntN(60)}
		for lines := scanLines(pieces); lines.Scan(); {
			got = append(got, lines.Text())
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%q in pieces of %d bytes has the lines %q", text, pieces.pieceBytes, got)
		}
	}
}

// A search from the line's start after each piece would read 35 TB. The deadline only ends such a run.
func TestEndlessLineInSmallPiecesIsRefused(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	lines := scanLines(trickle{ctx, strings.NewReader(strings.Repeat("a", maxEntryLine+1)), 64})
	if lines.Scan() || !errors.Is(lines.Err(), bufio.ErrTooLong) {
		t.Errorf("the scan ends with %v, want %v", lines.Err(), bufio.ErrTooLong)
	}
}
