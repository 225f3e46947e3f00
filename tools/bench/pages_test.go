package main

import (
	"strings"
	"testing"
)

func TestFill(t *testing.T) {
	const page = "text\n\n| | one | two |\n|---|---|---|\n| PUT | 1 | 2 |\n| GET | 3 | 4 |\n"
	r := rows{}
	r.add("PUT", 0.1234, 12345)
	r.add("PUT", 1.99, 996)
	if got, err := r.fill(page, false); err != nil || got != strings.Replace(page, "| 1 | 2 |", "| 0.12 / 12,000 | 2.0 / 1,000 |", 1) {
		t.Errorf("%v\n%s", err, got)
	}
	r.add("DELETE", 1)
	_, err := r.fill(page, true)
	for _, want := range []string{`"GET" has 2 figures, and the run has measured 0`, `no table has the rows ["DELETE"]`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
