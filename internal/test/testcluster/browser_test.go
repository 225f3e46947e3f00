//go:build integration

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

	"weed/internal/test/need"
)

var screenshots = flag.String("console.screenshots", "", "the directory for those of TestConsoleInBrowser")

func TestConsoleInBrowser(t *testing.T) {
	t.Parallel()
	tools, chromium := s3Tools(t), need.Program(t, "chromium")
	modules := need.Cached(t, "browser/node_modules")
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
