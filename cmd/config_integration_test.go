//go:build integration

package cmd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weed/internal/security/secret"
	"weed/internal/test/freeport"
	"weed/internal/test/testfiles"
)

// jsonLines returns the lines of a log. All have to be JSON objects.
func jsonLines(t *testing.T, log string) (lines []map[string]any) {
	t.Helper()
	for text := range strings.Lines(log) {
		var line map[string]any
		if err := json.Unmarshal([]byte(text), &line); err != nil || line["time"] == nil {
			t.Errorf("%q: %v", text, err)
		}
		lines = append(lines, line)
	}
	return lines
}

// TestServerWithoutFlags runs a server from a file and variables, with both logs as JSON.
func TestServerWithoutFlags(t *testing.T) {
	ports := map[string]int{"master": freeport.Port(t), "volume": freeport.Port(t), "filer": freeport.Port(t), "s3": freeport.Port(t)}
	file := filepath.Join(t.TempDir(), "weed.toml")
	testfiles.Write(t, file, fmt.Appendf(nil, "logFormat = 'json'\nv = 5\naccessLog = '-'\n[master]\nport = %d\n[volume]\nport = %d\n"+
		"[filer]\nenabled = true\nport = %d\n[s3]\nport = %d\n", ports["master"], ports["volume"], ports["filer"], ports["s3"]))
	command := exec.Command(build(t), "server", "-metricsPort=1") // a flag of SeaweedFS, which gets a note
	command.Env = append(os.Environ(), "WEED_CONFIG_FILE="+file, "WEED_S3=true", "WEED_S3_PORT=tcp://127.0.0.1:1")
	var access bytes.Buffer
	command.Stdout = &access
	p := launch(t, command)
	token := secret.New().Text()
	for _, port := range ports {
		await(t, http.StatusOK, "GET", fmt.Sprintf("http://127.0.0.1:%d/readyz", port), "")
		request(t.Context(), "GET", fmt.Sprintf("http://user:%[2]s@127.0.0.1:%[1]d/a?jwt=%[2]s&X-Amz-Signature=%[2]s&%[2]s", port, token), "")
	}
	large := fmt.Sprintf("http://127.0.0.1:%d/large", ports["filer"])
	await(t, http.StatusCreated, "PUT", large, strings.Repeat("x", 300_000))
	await(t, http.StatusOK, "GET", large, "")
	p.signal(t, syscall.SIGTERM)
	if code := p.exit(t); code != exitOK {
		t.Errorf("exit code %d", code)
	}

	jsonLines(t, p.log())
	for _, want := range []string{"raft", "-metricsPort of SeaweedFS", "terminated: finishing", "weed server has ended"} {
		if !strings.Contains(p.log(), want) {
			t.Errorf("the log lacks %q", want)
		}
	}
	seen := map[string]bool{}
	for _, line := range jsonLines(t, access.String()) {
		seen[fmt.Sprint(line["server"], " ", line["path"], " ", line["params"])] = true
		seen[fmt.Sprint(line["method"], " ", line["path"], " ", line["status"], " ", line["bytesIn"])] = true
		seen[fmt.Sprint(line["method"], " ", line["path"], " out ", line["bytesOut"])] = true
	}
	for _, want := range []string{"master /a jwt&X-Amz-Signature", "volume /a jwt&X-Amz-Signature", "filer /a jwt&X-Amz-Signature", "s3 /a jwt&X-Amz-Signature",
		"PUT /large 201 300000", "GET /large out 300000"} {
		if !seen[want] {
			t.Errorf("the access log lacks %q:\n%s", want, &access)
		}
	}
	if strings.Contains(access.String(), token) {
		t.Errorf("the access log has a token:\n%s", &access)
	}
}

func TestLastErrorIsJSON(t *testing.T) {
	for line, want := range map[string]string{"master -port=0": "not a port", "master -configFile=none": "open none", "version -log_dir=x": "remove one of them"} {
		code, _, stderr := run(t, strings.Fields("-logFormat=json "+line)...)
		if lines := jsonLines(t, stderr); code != exitFailure || len(lines) != 1 || lines[0]["level"] != "ERROR" || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit code %d, %s", line, code, stderr)
		}
	}
}
