package cmd

import (
	"strings"
	"testing"
)

// TestComplete asks as the scripts do, with what is typed so far.
func TestComplete(t *testing.T) {
	for _, c := range []struct {
		typed     string // separated by blanks; one at the end begins a new word
		want      string // candidates, or some of them if more says so
		more      bool
		directive string // :4 offers no files, :0 does
	}{
		{"", "backup help server version", true, ":4"},
		{"vol", "volume", false, ":4"},
		{"-v=3 vol", "volume", false, ":4"},
		{"-v 3 vol", "volume", false, ":4"},
		{"help ver", "version", false, ":4"},
		{"volume -po", "-port", false, ":4"},
		{"volume --po", "--port", false, ":4"},
		{"server -volume.po", "-volume.port", false, ":4"},
		{"server -", "-dir -filer -master.port -v", true, ":4"},
		{"server -filer -master.po", "-master.port", false, ":4"},
		{"volume -dir ", "", false, ":0"},
		{"volume -dir=", "", false, ":0"},
		{"upload ", "", false, ":0"},
		{"completion ", "bash fish zsh", true, ":4"},
		{"key ", "create delete disable list", false, ":4"},
		{"bucket cre", "create", false, ":4"},
		{"key create app -re", "-readOnly", false, ":4"},
		{"key create -bucket photos -mas", "-master", false, ":4"},
		{"nonsense ", "", false, ":4"},
	} {
		var out, errs strings.Builder
		if code := Execute(append([]string{"__complete"}, strings.Split(c.typed, " ")...), &out, &errs); code != exitOK || errs.Len() > 0 {
			t.Errorf("weed %s: exit code %d, %s", c.typed, code, errs.String())
		}
		lines := strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
		got := make(map[string]bool)
		for _, line := range lines[:len(lines)-1] {
			name, _, _ := strings.Cut(line, "\t")
			got[name] = true
		}
		for want := range strings.FieldsSeq(c.want) {
			if !got[want] {
				t.Errorf("weed %s: no %s in %q", c.typed, want, lines)
			}
		}
		if !c.more && len(got) != len(strings.Fields(c.want)) || lines[len(lines)-1] != c.directive {
			t.Errorf("weed %s: %q, want %q and %s", c.typed, lines, c.want, c.directive)
		}
	}
}
