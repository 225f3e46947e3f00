package erasure

import (
	"bytes"
	"fmt"
	"testing"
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
