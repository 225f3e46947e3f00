package cmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/freeport"
	"weed/internal/test/testfiles"
)

// TestToolsWithoutServer runs each tool where nobody listens: one line says where it looked and which flag to use.
func TestToolsWithoutServer(t *testing.T) {
	t.Chdir(t.TempDir())
	file := testfiles.Write(t, filepath.Join(t.TempDir(), "a"), []byte("a"))
	addr, filer := freeport.Addr(t), freeport.Addr(t)
	noMaster := ": no master responds at " + addr + ": connection refused; start the master, or name another with -"
	for _, c := range []struct{ line, stdout, stderr string }{
		{"benchmark -n=10 -server=" + addr, "", noMaster + "master=host:port"},
		{"benchmark -n=10 -json -server=" + addr, "{\n", noMaster + "master=host:port"},
		{"upload -server=" + addr + " " + file, `[{"fileName":"a","size":0,"error":"no master responds at `, noMaster + "master=host:port"},
		{"download -server=" + addr + " 3,01637037d6", `[{"fid":"3,01637037d6","size":0,"error":"no master`, noMaster + "master=host:port"},
		{"delete -server=" + addr + " 3,01637037d6", `[{"fid":"3,01637037d6","size":0,"status":503,"error":"no master`, noMaster + "master=host:port"},
		{"backup -volumeId=3 -dir=b -server=" + addr, "", noMaster + "master=host:port"},
		{"shell -c volume.list -master=" + addr, "", ": volume.list" + noMaster + "master=host:port"},
		{"shell -c fs.ls -filer=" + filer, "", ": fs.ls: no filer responds at " + filer + ": connection refused; name one with -filer=host:port, or start \"weed server\" with -filer"},
		{"filer.copy " + file + " http://" + filer + "/", "", ": no filer responds at " + filer + ": connection refused; the last argument names it"},
	} {
		code, stdout, stderr := execute(t, c.line)
		command, _, _ := strings.Cut(c.line, " ")
		if want := "weed " + command + c.stderr + "\n"; code != exitFailure || !begins(stdout, c.stdout) || stderr != want {
			t.Errorf("weed %s: exit code %d, stdout %q, stderr\n%s\nwant\n%s", c.line, code, stdout, stderr, want)
		}
	}
}

// TestToolsWithAnotherServer: what answers is no master, or no filer.
func TestToolsWithAnotherServer(t *testing.T) {
	file := testfiles.Write(t, filepath.Join(t.TempDir(), "a"), []byte("a"))
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" {
			_, _ = io.WriteString(w, "{}")
			return
		}
		http.NotFound(w, r)
	}))
	defer other.Close()
	addr := other.Listener.Addr().String()
	for line, want := range map[string]string{
		"benchmark -n=10 -server=" + addr:              "benchmark: no master responds at " + addr + ": another kind of server responds; start the master, or name another with -master=host:port",
		"shell -c volume.list -master=" + addr:         "shell: volume.list: no master responds at " + addr + ": another kind of server responds; start the master, or name another with -master=host:port",
		"shell -c fs.ls -filer=" + addr:                "shell: fs.ls: no filer responds at " + addr + ": another kind of server responds; name one with -filer=host:port, or start \"weed server\" with -filer",
		"filer.copy " + file + " http://" + addr + "/": "filer.copy: no filer responds at " + addr + ": another kind of server responds; the last argument names it",
	} {
		if code, stdout, stderr := execute(t, line); code != exitFailure || stdout != "" || stderr != "weed "+want+"\n" {
			t.Errorf("weed %s: exit code %d, %q, %q, want %q", line, code, stdout, stderr, want)
		}
	}
}
