package main

import (
	"strings"
	"testing"
)

func TestFill(t *testing.T) {
	const (
		first  = "text\n\n| | one | two |\n|---|---|---|\n| PUT | 1 | 2 |\n| GET | 3 | 4 |\n\n*Measured on Monday.*\n"
		second = "\n| | one |\n|---|---|\n| LIST | ? |\n\n*Not measured yet.*\n"
		page   = first + second
	)
	m := measurement{rows: rows{}, stamp: "*Measured on Friday.*"}
	m.rows.add("LIST", 7)
	want := first + "\n| | one |\n|---|---|\n| LIST | 7.0 |\n\n*Measured on Friday.*\n"
	if got, err := m.fill(page); err != nil || got != want {
		t.Errorf("one table: %v\n%s", err, got)
	}
	refuses := func(page string, wants ...string) {
		t.Helper()
		_, err := m.fill(page)
		for _, want := range wants {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %s", err, want)
			}
		}
	}
	refuses(strings.TrimSuffix(page, "*Not measured yet.*\n"), "says when it was measured")
	m.whole = true
	refuses(page, `"PUT" has 2 figures, and the run has measured 0`)

	m = measurement{rows: rows{}}
	m.rows.add("PUT", 0.1234, 12345)
	m.rows.add("PUT", 1.99, 996)
	if got := strings.Join(m.rows["PUT"], " | "); got != "0.12 / 12,000 | 2.0 / 1,000" {
		t.Errorf("the rounded figures are %s", got)
	}
	m.rows.add("DELETE", 1)
	refuses(page, `"GET" has 2 figures, and the run has measured 0`, `no table has the rows ["DELETE"]`)
}
