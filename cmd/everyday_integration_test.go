//go:build integration

package cmd

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"weed/internal/test/freeport"
)

// wantRun runs weed as another process, and checks its exit code and parts of its output.
func wantRun(t *testing.T, line string, code int, parts ...string) string {
	t.Helper()
	got, stdout, stderr := run(t, strings.Fields(line)...)
	for _, part := range append(parts, "") {
		if got != code || !strings.Contains(stdout+stderr, part) {
			t.Fatalf("weed %s: exit code %d, want %d and %q:\n%s%s", line, got, code, part, stdout, stderr)
		}
	}
	return stdout
}

// TestEverydayCommandsFindTheirStore runs in other directories than its servers, and names no address and no secret.
func TestEverydayCommandsFindTheirStore(t *testing.T) {
	privatePlace(t)
	port, s3, dir := freeport.Port(t), freeport.Port(t), t.TempDir()
	master := fmt.Sprint("127.0.0.1:", port)
	start(t, "server", "-dir="+dir, "-closed", "-s3", "-pulseSeconds=1", fmt.Sprint("-master.port=", port), fmt.Sprint("-s3.port=", s3),
		fmt.Sprint("-volume.port=", freeport.Port(t)))
	await(t, http.StatusOK, "GET", fmt.Sprint("http://127.0.0.1:", s3, "/readyz"), "")
	await(t, http.StatusOK, "GET", "http://"+master+"/readyz", "")

	wantRun(t, "bucket create photos", exitOK, "The bucket photos is ready.")
	wantRun(t, "key create app -bucket=photos -json", exitOK, `"actions":["Read:photos","Write:photos","List:photos"]`)
	wantRun(t, "key create -readOnly it's;#x -bucket photos -json", exitOK, `"name":"it's;#x","actions":["Read:photos","List:photos"]`)
	wantRun(t, "bucket list -json", exitOK, `"name":"photos"`)
	wantRun(t, "site status", exitOK, "There is no other site.")
	wantRun(t, "disk replace /nowhere", exitFailure, `weed disk replace: no server has the directory "/nowhere": weed disk list shows`)
	wantRun(t, "bucket delete photos", exitOK, "Store: "+master+" in "+dir)
	wantRun(t, "bucket list -master="+master, exitFailure, "-secretFile")

	other, p := store(t)
	named := "-master=" + master + " -secretFile=" + dir + "/cluster.secret"
	wantRun(t, "bucket create photos", exitFailure, "2 stores run on this machine", named, "-master="+other)
	if listed := wantRun(t, "bucket list "+named, exitOK); strings.Contains(listed, "photos") {
		t.Errorf("a refused command has created a bucket:\n%s", listed)
	}
	t.Setenv(masterVariable, other)
	wantRun(t, "disk list", exitOK, "DIRECTORY")
	wantRun(t, "site status", exitFailure, "no S3 gateway or filer of this store")
	t.Setenv(masterVariable, "")
	p.signal(t, syscall.SIGKILL)
	<-p.done
	wantRun(t, "key list", exitOK, "Read:photos")
}
