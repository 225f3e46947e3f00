package cmd

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weed/cmd/internal/cli"
)

func TestReleasedSpellingsWorkAndAreNotListed(t *testing.T) {
	for _, c := range []struct{ command, released, name string }{
		{"volume", "mserver", "master"}, {"server", "master.peers", "peers"}, {"benchmark", "server", "master"}, {"upload", "server", "master"},
		{"download", "server", "master"}, {"delete", "server", "master"}, {"backup", "server", "master"}, {"restore", "server", "master"},
		{"fix", "volume", "volumeId"},
	} {
		_, args, err := cli.Normalise(newRoot(), []string{c.command, "-" + c.released, "7"})
		if want := []string{c.command, "--" + c.name + "=7"}; err != nil || !slices.Equal(args, want) {
			t.Errorf("%s -%s: %q, %v", c.command, c.released, args, err)
		}
		if _, page, _ := execute(t, "help "+c.command); regexp.MustCompile(` -` + c.released + `[ =]`).MatchString(page) {
			t.Errorf("the help of %s has -%s", c.command, c.released)
		}
	}
}

func TestReleasedSpellingsAsKeysAndVariables(t *testing.T) {
	check := func(t *testing.T, args string) {
		t.Helper()
		if code, out, stderr := execute(t, "config volume "+args); code != exitOK || stderr != "" || !regexp.MustCompile(`(?m)^master +m:1 `).MatchString(out) {
			t.Errorf("exit code %d: %s%s", code, stderr, out)
		}
	}
	for _, variable := range []string{"WEED_MSERVER", "WEED_VOLUME_MSERVER", "WEED_MASTER", "WEED_VOLUME_MASTER"} {
		t.Run(variable, func(t *testing.T) {
			t.Setenv(variable, "m:1")
			check(t, "")
		})
	}
	t.Run("a variable for filers does not replace the released one", func(t *testing.T) {
		t.Setenv("WEED_MASTER", "other:1")
		t.Setenv("WEED_MSERVER", "m:1")
		check(t, "")
	})
	for _, text := range []string{`mserver = "m:1"`, `master = "m:1"`, "[volume]\nmserver = \"m:1\"", "[volume]\nmaster = \"m:1\""} {
		path := filepath.Join(t.TempDir(), "weed.toml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		check(t, "-configFile="+path)
	}
}

func TestVersionAsAFlag(t *testing.T) {
	_, want, _ := execute(t, "version")
	for _, line := range []string{"--version", "-version"} {
		if code, out, _ := execute(t, line); code != exitOK || out != want || !strings.HasPrefix(out, "weed "+Version()) {
			t.Errorf("weed %s: exit code %d, %q", line, code, out)
		}
	}
}
