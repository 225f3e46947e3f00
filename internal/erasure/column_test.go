package erasure

import (
	"bytes"
	"fmt"
	"testing"

	"weed/internal/blob"
)

var exampleColumn = Column{Set: 0x0102030405060708, Epoch: 2, First: 17, Scheme: Scheme{Data: 6, Parity: 2}, Replication: 2}

func TestColumnHasItsDocumentedBytes(t *testing.T) {
	const want = "77656564636f6c01" + "0102030405060708" + "0000000000000002" + "00000011" + "060202" + "0000000000" + "fb160977"
	if got := fmt.Sprintf("%x", exampleColumn.Bytes()); got != want {
		t.Errorf("%s, want %s", got, want)
	}
	for bit := range 8 * ColumnBytes {
		b := exampleColumn.Bytes()
		b[bit/8] ^= 1 << (bit % 8)
		if _, err := ParseColumn(b); err == nil {
			t.Errorf("bit %d may flip", bit)
		}
	}
}

func FuzzParseColumn(f *testing.F) {
	f.Add(exampleColumn.Bytes())
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := ParseColumn(b); err == nil && !bytes.Equal(c.Bytes(), b) {
			t.Errorf("%x is read as %+v", b, c)
		}
	})
}

func TestColumnRemembersWhichKeysItsRebuildHasSkipped(t *testing.T) {
	var s ColumnState
	want := func(text string) {
		t.Helper()
		if got := fmt.Sprintf("%d %d %t", s.Skipped, s.LaterKeys(), s.Unsure); got != text {
			t.Errorf("the state is %s, want %s", got, text)
		}
	}
	s.SkipInRebuild([]blob.Key{2, 4})
	want("[2 4] [] false")
	for range 2 {
		s.SkipInComparison([]blob.Key{1, 4, 5}, false)
		want("[4 1 5] [1 5] false")
	}
	for _, s.Later = range []int{-1, 4} {
		want("[4 1 5] [] false")
	}
	s.SkipInRebuild([]blob.Key{UnseenKey})
	s.SkipInComparison([]blob.Key{1}, true)
	want("[1] [] false")
	s = ColumnState{Unsure: true} // its list was lost
	s.SkipInComparison([]blob.Key{1}, false)
	want("[1] [] true")
	s.SkipInComparison([]blob.Key{1, 2}, true)
	want("[1 2] [] false")

	s.SkipInComparison(append(make([]blob.Key, maxSkipped), 2), true)
	if len(s.Skipped) != maxSkipped || s.Skipped[0] != 2 || s.Later != maxSkipped-1 || !s.Unsure {
		t.Errorf("of too many keys it keeps %d, %d of them as later, and first %d", len(s.Skipped), s.Later, s.Skipped[0])
	}
	s.SkipInRebuild([]blob.Key{7})
	want("[7] [] false")
}
