package cassandra

import (
	"testing"
)

func TestNextRows(t *testing.T) {
	small, large := entry{value: make([]byte, 300)}, entry{value: make([]byte, sweepBytes)}
	for _, test := range []struct {
		rows []entry
		want int
	}{
		{[]entry{small}, 4},
		{[]entry{small, small, small, small}, 16},
		{make([]entry, sweepRows), sweepRows},
		{[]entry{large, large, large, large}, 1},
	} {
		if got := nextRows(test.rows); got != test.want {
			t.Errorf("after %d records: %d, want %d", len(test.rows), got, test.want)
		}
	}
}
