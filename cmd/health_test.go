package cmd

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/cmd/internal/cli"
	"weed/internal/test/testfiles"
)

func TestHealth(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/readyz":
		case "/hangs":
			<-r.Context().Done()
		case "/moved":
			http.Redirect(w, r, "/readyz", http.StatusFound)
		default:
			http.Error(w, `{"error":"no master leads"}`, http.StatusServiceUnavailable)
		}
	}))
	defer server.Close()
	at := server.Listener.Addr().String()
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{at, exitOK, "ready: " + at + "\n"},
		{server.URL + "/ " + at, exitOK, "ready: " + at + ", " + at + "\n"},
		{at + " " + at + "/other", exitFailure, at + " is not ready: 503 Service Unavailable: no master leads\n"},
		{at + "/moved", exitFailure, "is not ready: 302 Found\n"},
		{"-timeout=50ms " + at + "/hangs", exitFailure, "is not ready: no response within 50ms\n"},
		{"9333", exitFailure, "is neither host:port nor a URL"},
		{"ftp://" + at, exitFailure, "is neither host:port nor a URL"},
		{"-timeout=0 " + at, exitFailure, "-timeout: "},
	} {
		code, stdout, stderr := execute(t, "health "+c.args)
		if said := stdout + stderr; code != c.code || !strings.Contains(said, c.want) || strings.Count(said, "\n") != 1 {
			t.Errorf("%s: exit code %d, %q", c.args, code, said)
		}
	}
}

func TestLocalServers(t *testing.T) {
	for _, c := range []struct{ line, network, want string }{
		{"/usr/bin/weed server -dir=/data -s3 -s3.ip.bind=0.0.0.0 -s3.port 9000", "own",
			"master at 127.0.0.1:9333; s3 at 0.0.0.0:9000; volume at 127.0.0.1:8080; "},
		{"weed -v=1 volume -ip=volume1 --port=81 -log_dir=/x", "own", "volume at volume1:81; "},
		{"weed filer -ip=filer -ip.bind=:: -s3", "own", "filer at [::]:8888; s3 at [::]:8333; "},
		{"weed volume -configFile=weed.toml", "own", "volume at 127.0.0.7:82; "},
		{"weed server /data --console-address :9001", "own", "master at 0.0.0.0:9001; s3 at 0.0.0.0:9000; volume at 0.0.0.0:8080; "},
		{"weed [master] server -disks=/a,/b,/c", "own", ""},
		{"weed master", "other", ""},
		{"weed shell -master=localhost:9333", "own", ""},
		{"/sbin/docker-init -- weed master", "own", ""},
	} {
		proc := t.TempDir()
		testfiles.Write(t, filepath.Join(proc, "1/cmdline"), []byte(strings.ReplaceAll(c.line+" ", " ", "\x00")))
		if strings.Contains(c.line, "server -dir") { // a child whose environment can't be read
			testfiles.Write(t, filepath.Join(proc, "2/cmdline"), []byte(strings.ReplaceAll(c.line+" ", " ", "\x00")))
		}
		if strings.Contains(c.line, "-configFile") {
			testfiles.Write(t, filepath.Join(proc, "1/environ"), []byte("HOME=/\x00WEED_VOLUME_PORT=82\x00"))
			testfiles.Write(t, filepath.Join(proc, "1/cwd/weed.toml"), []byte("ip = '127.0.0.7'\nlogFormat = 'json'"))
		}
		for process, network := range map[string]string{"self": "own", "1": c.network} {
			dir := filepath.Join(proc, process, "ns")
			if err := errors.Join(os.MkdirAll(dir, 0o755), os.Symlink(network, filepath.Join(dir, "net"))); err != nil {
				t.Fatal(err)
			}
		}
		targets, err := localServers(proc)
		var got strings.Builder
		for _, target := range targets {
			fmt.Fprintf(&got, "%s; ", target.name)
		}
		if got.String() != c.want || (err == nil) != (c.want != "") || cli.LogsJSON() {
			t.Errorf("%s: %q, %v", c.line, got.String(), err)
		}
	}
}
