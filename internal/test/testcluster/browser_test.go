//go:build !race

package testcluster

import (
	"bufio"
	"errors"
	"flag"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var screenshots = flag.String("console.screenshots", "", "the directory for those of TestConsoleInBrowser")

// program finds one of Debian's package of that name. In CI one that is missing is a failure.
func program(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil && os.Getenv("CI") != "" {
		t.Fatal(err)
	} else if err != nil {
		t.Skip(err)
	}
	return path
}

func TestConsoleInBrowser(t *testing.T) {
	t.Parallel()
	tools, chromium := s3Tools(t), program(t, "chromium")
	modules := filepath.Join(tools, "..", "browser", "node_modules")
	if _, err := os.Stat(modules); err != nil && os.Getenv("CI") == "" {
		t.Skipf("%v: make browser-tools installs them", err)
	}
	c := New(t)
	_, filerPort, _ := net.SplitHostPort(FreeAddr(t))
	_, s3Port, _ := net.SplitHostPort(FreeAddr(t))
	m, _ := c.StartServer("-filer", "-filer.port="+filerPort, "-s3", "-s3.port="+s3Port, "-volume.max=20")
	second := c.StartVolume()
	waitShown(t, m, "/ui/servers", "5 servers")

	browse := exec.CommandContext(t.Context(), filepath.Join(tools, "bin", "node"), "testdata/console/browse.js", m.URL("/"), *screenshots)
	var complaints strings.Builder
	browse.Env, browse.Stderr = append(os.Environ(), "NODE_PATH="+modules, "CHROMIUM="+chromium), &complaints
	wishes, err := browse.StdoutPipe()
	if err = errors.Join(err, browse.Start()); err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(wishes); lines.Scan(); {
		if lines.Text() == "kill" {
			second.Kill()
		} else {
			second.Restart()
		}
	}
	if err := browse.Wait(); err != nil {
		t.Errorf("%v\n%s", err, &complaints)
	}
}
