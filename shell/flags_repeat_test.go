package shell

import (
	"strings"
	"testing"
)

func TestKeyCreateChecksAndAddsUpItsBuckets(t *testing.T) {
	for line, want := range map[string]string{
		"-readOnly -bucket=one -bucket two": "Read:one List:one Read:two List:two",
		"-actions=Read -actions=Read":       "Read",
		"-actions=Read -actions=Admin":      "-actions is given twice",
		"-readOnly -readOnly=false":         "-readOnly is given twice",
		"-readOnly -bucket=logs-*":          "Read:logs-* List:logs-*",
		"-bucket=**":                        `-bucket="**"`,
		"-bucket=logs/*":                    `-bucket="logs/*"`,
		"-bucket=":                          "-bucket is empty",
		"-bucket=/":                         `-bucket="/"`,
		"-bucket=one,/docs":                 `-bucket="/docs"`,
		"-bucket=* -bucket=one":             `-bucket="*"`,
	} {
		var c s3KeyCreate
		var flags Flags
		c.Flags(&flags)
		args, err := flags.parse(strings.Fields("app "+line), nil)
		if err == nil {
			err = c.Check(args)
		}
		if got := strings.Join(c.actions, " "); err == nil && got != want || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: actions %q, error %v; want %s", line, got, err, want)
		}
	}
}
