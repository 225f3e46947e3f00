package cmd

import (
	"strings"
	"testing"
)

func TestShellUsage(t *testing.T) {
	for line, want := range map[string]string{
		"shell volume.list":     `weed shell: unexpected argument "volume.list"; commands are given as one text: -c "volume.list"` + "\n",
		"shell -comand=x":       "weed shell: unknown flag -comand",
		"shell -c":              "weed shell: -c needs a value\n",
		"shell -c=volume.list=": "weed shell: unknown command volume.list=; did you mean volume.list?\n",
	} {
		code, stdout, stderr := execute(t, line)
		if code != exitUsage || stdout != "" || !strings.HasPrefix(stderr, want) {
			t.Errorf("weed %s: exit code %d, %q, %q; want %q", line, code, stdout, stderr, want)
		}
	}
	if code, stdout, stderr := execute(t, "shell -c=help"); code != exitOK || !strings.Contains(stdout, "volume.list") || stderr != "" {
		t.Errorf("exit code %d, %q, %q", code, stdout, stderr)
	}
}
