package main

import (
	"os"
	"strings"
	"testing"
)

func TestChartShowsTheManualsTable(t *testing.T) {
	page, err1 := os.ReadFile("../../docs/reference/performance.md")
	chart, err2 := os.ReadFile("../../" + chartFile)
	if err1 != nil || err2 != nil {
		t.Fatal(err1, err2)
	}
	table := rows{}
	for line := range strings.SplitSeq(string(page), "\n") {
		cells := cellsOf(line)
		table[cells[0]] = cells[1:]
	}
	if table.chart() != string(chart) {
		t.Errorf("%s differs from the table: make performance BENCHFLAGS=-only=stores writes both", chartFile)
	}
}
