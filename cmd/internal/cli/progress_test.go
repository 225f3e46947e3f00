package cli

import (
	"bytes"
	"strings"
	"testing"
	"time"
)

func TestProgress(t *testing.T) {
	var out bytes.Buffer
	p := NewProgress(&out, "copying")
	p.told = p.told.Add(-time.Hour)
	p.At(1<<20, 4<<20)
	p.End()
	if out.Len() != 0 {
		t.Errorf("told %q where nobody sees it", out.String())
	}
	p.terminal = true
	p.At(1<<20, 4<<20)
	p.At(2<<20, 4<<20) // at once: nobody could read it
	p.End()
	if got := out.String(); !strings.HasPrefix(got, "\r\x1b[Kcopying: 25.0% of 4 MB, ") || !strings.HasSuffix(got, " MB/s\r\x1b[K") || strings.Count(got, "copying") != 1 {
		t.Errorf("told %q", got)
	}
	if line := p.line(0, 0, time.Now()); !strings.HasPrefix(line, "copying: 100.0% of 0 MB") {
		t.Error(line)
	}
}
