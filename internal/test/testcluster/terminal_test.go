//go:build integration

package testcluster_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

func TestNamesDoNotSteerTheTerminal(t *testing.T) {
	t.Parallel()
	const name, content = "a\u202eb\u009bc\u2066d", "\x1b[1m\u202e\xff\r"
	c := testcluster.New(t)
	master := c.StartMaster()
	c.StartVolume()
	filer := c.StartFiler()
	testcluster.WaitFor(t, "a file is stored", func() error {
		return testcluster.Do(http.MethodPut, filer.URL("/"+url.PathEscape(name)+"/"+url.PathEscape(name)), content).Want(http.StatusCreated)
	})
	shell := func(script string) string {
		out, _ := weed(t, "shell", "-master="+master.Addr, "-filer="+filer.Addr, "-c", strings.ReplaceAll(script, "NAME", name))
		return out
	}
	for _, script := range []string{"fs.ls /", "fs.ls -l /NAME", "fs.ls -json /", "fs.tree /NAME", "fs.du /NAME", "fs.ls /NAME/NAME/NAME"} {
		if out := shell(script); strings.ContainsAny(out, "\u202e\u009b\u2066") || !strings.Contains(out, "a?b?c?d") && !strings.Contains(out, `a\u202eb\u009bc\u2066d`) {
			t.Errorf("%s: %q", script, out)
		}
	}
	if out := shell("fs.cat /NAME/NAME"); out != content {
		t.Errorf("the content of a file has become %q", out)
	}
}
