package cmd

import (
	"bytes"
	"strings"
	"testing"
)

func TestPasswordsInAddresses(t *testing.T) {
	for _, setting := range []string{"backup.endpoint=https://u:hunter@host.invalid", "backup.to=s3://KEY:hun/ter@bucket/a", "consul=u:hunter@127.0.0.1:1",
		"filer.redis.server=redis://:hun,ter@127.0.0.1:1", "peers=127.0.0.1:1,u:hunter@127.0.0.1:2"} {
		name, value, _ := strings.Cut(setting, "=")
		for source, c := range map[string]struct{ file, flag string }{"flag": {"", " -" + setting}, "file": {name + " = '" + value + "'", ""}} {
			t.Run(name+" from a "+source, func(t *testing.T) {
				for line, want := range map[string]int{"config": exitOK, "server": exitFailure} {
					if code, out := configured(t, "", c.file, line+c.flag); code != want || strings.Contains(out, "hun") || !strings.Contains(out, "(hidden)@") {
						t.Errorf("%s: exit code %d: %.600s", line, code, out)
					}
				}
			})
		}
	}
	for _, line := range []string{"server -master.port=http://u:hunter@host", "server http://u:hunter@host", "filer.copy a http://u:hunter@host.invalid/",
		"restore -from=s3://KEY:hunter@bucket", "shell -master=u:hunter@127.0.0.1:1"} {
		if code, out := configured(t, "", "", line); code == exitOK || strings.Contains(out, "hunter") {
			t.Errorf("%s: exit code %d: %s", line, code, out)
		}
	}
}

func TestErrorsDoNotSteerTheTerminal(t *testing.T) {
	var out bytes.Buffer
	Execute([]string{"config", "-configFile=" + t.TempDir() + "/a\u202eb\u009bc\x1b"}, &out, &out)
	if !strings.Contains(out.String(), `a\u202eb\u009bc\u001b`) {
		t.Errorf("%q", &out)
	}
}
