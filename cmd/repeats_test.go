package cmd

import (
	"strings"
	"testing"

	"weed/cmd/internal/cli"
)

func TestNoRepeatedFlagIsDroppedInSilence(t *testing.T) {
	for line, want := range map[string]string{
		"import -bucket=one -bucket=two":         "with commas between the values",
		"restore -bucket=one -bucket two":        "once for each value",
		"volume -dir=a -dir=b":                   "only the last -dir counts",
		"volume -port=1 -port=2":                 "",
		"restore -bucket=one -bucket=one":        "",
		"key create app -bucket=one -bucket=two": "",
	} {
		var said strings.Builder
		root := newRoot()
		root.SetErr(&said)
		if _, _, err := cli.Normalise(root, strings.Fields(line)); err != nil {
			t.Errorf("weed %s: %v", line, err)
		}
		if got := said.String(); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("weed %s: %q, want %q", line, got, want)
		}
	}
}
