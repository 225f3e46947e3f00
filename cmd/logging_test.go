package cmd

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// setLogFlags sets glog's flags for one test.
func setLogFlags(t *testing.T, settings ...string) {
	t.Helper()
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		old := flag.Lookup(name).Value.String()
		if err := flag.Set(name, value); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := flag.Set(name, old); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestLogDir(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a", "logs")
	setLogFlags(t, "log_dir=", "logtostderr=true")
	var out, errs bytes.Buffer
	if code := Execute([]string{"-log_dir", dir, "version"}, &out, &errs); code != exitOK || errs.Len() > 0 {
		t.Fatalf("exit code %d: %s", code, &errs)
	}
	if got := flag.Lookup("logtostderr").Value.String(); got != "false" {
		t.Error("logs still go to stderr")
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("directory: %v, error %v; want it there and empty", entries, err)
	}
}

func TestLogDirThatIsAFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	setLogFlags(t, "log_dir=", "logtostderr=true")
	var out, errs bytes.Buffer
	code := Execute([]string{"version", "-log_dir=" + file + "/logs"}, &out, &errs)
	if code != exitFailure || !strings.HasPrefix(errs.String(), "weed version: -log_dir: ") || strings.Count(errs.String(), "\n") != 1 {
		t.Errorf("exit code %d, %q", code, &errs)
	}
}

var linePattern = regexp.MustCompile(`^([IWE])\d{4} \d\d:\d\d:\d\d\.\d{6} +\d+ (\S+:\d+)\] (.*)$`)
