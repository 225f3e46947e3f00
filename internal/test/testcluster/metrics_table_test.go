//go:build integration

package testcluster

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var updateMetrics = flag.Bool("update-metrics", false, "write the table of docs/reference/metrics.md again")

// wantMetricsTable compares the manual's table with the help texts and the labels of servers. The page of a machine adds labels to all series,
// so it counts only for the metrics that no other page has.
func wantMetricsTable(t *testing.T, pages, ofMachine string) {
	t.Helper()
	const path, head = "docs/reference/metrics.md", "| name, and its labels | meaning |\n|---|---|\n"
	page := projectFile(t, path)
	want, _, _ := strings.Cut(page, head)
	want += head
	for _, name := range namesIn(pages+ofMachine, `# HELP (weed_\w+)`) {
		source, help := pages, regexp.MustCompile(`# HELP `+name+` (.*)`)
		if !help.MatchString(source) {
			source = ofMachine
		}
		series := strings.Join(namesIn(source, `(?m)^`+name+`(?:_count)?(\{.*\})`), "")
		labels := ""
		if all := slices.Compact(namesIn(series, `[{,](\w+)="`)); len(all) > 0 {
			labels = " (" + strings.Join(all, ", ") + ")"
		}
		want += fmt.Sprintf("| `%s`%s | %s |\n", name, labels, help.FindStringSubmatch(source)[1])
	}
	if *updateMetrics {
		if err := os.WriteFile("../../../"+path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if page != want {
		t.Errorf("%s differs from the servers, and -update-metrics writes it again:\n%s", path, want)
	}
}
