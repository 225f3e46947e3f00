package cmd

import (
	"strings"
	"testing"
)

// TestFilesUsage covers command lines that are refused before a master is asked.
func TestFilesUsage(t *testing.T) {
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"upload", exitUsage, "weed upload: name files, or a directory with -dir\n"},
		{"download", exitUsage, "weed download: a fid is needed"},
		{"delete -server=localhost:1", exitUsage, "weed delete: a fid is needed"},
		{"upload -masters=x f", exitUsage, "weed upload: unknown flag -masters; "},
		{"upload -include=* f", exitFailure, "weed upload: -include: it filters the files of -dir"},
		{"upload -dir=. -include=[", exitFailure, "weed upload: -include: \"[\" is not a pattern\n"},
		{"upload -replication=9999 f", exitFailure, "weed upload: -replication: malformed replication"},
		{"upload -collection=a/b f", exitFailure, "weed upload: -collection: malformed collection"},
		{"upload -ttl=3x f", exitFailure, "weed upload: -ttl: malformed "},
		{"upload -maxMB=-1 f", exitFailure, "weed upload: -maxMB: -1 is not a size in MB from 0 to 2047\n"},
		{"upload -server= f", exitFailure, "weed upload: -master: at least one master is needed\n"},
		{"upload -dir=/does/not/exist", exitFailure, "weed upload: "},
		{"download -server=x 3,01637037d6", exitFailure, "weed download: -master: \"x\" is not a host:port: the port is missing\n"},
	} {
		code, stdout, stderr := execute(t, c.line)
		if code != c.code || stdout != "" || !strings.HasPrefix(stderr, c.want) || strings.Count(stderr, "\n") != c.code {
			t.Errorf("weed %s: exit code %d, %q, %q; want %d, %q", c.line, code, stdout, stderr, c.code, c.want)
		}
	}
}
