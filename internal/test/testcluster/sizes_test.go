//go:build integration

package testcluster_test

import (
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

// TestWhatOneServerReports checks the sizes of old versions and open uploads, and the notes about commands that have no effect yet.
func TestWhatOneServerReports(t *testing.T) {
	t.Parallel()
	gateway, filer := testcluster.FreeAddr(t), testcluster.FreeAddr(t)
	master, volume := testcluster.New(t).StartServer("-filer", "-filer.port="+portIn(filer), "-s3", "-s3.port="+portIn(gateway), "-s3.config="+s3Config(t))
	do := func(method, target, body string) string {
		t.Helper()
		a := s3Do(gateway, method, "/photos"+target, body)
		if a.Status/100 != 2 {
			t.Fatalf("%s %s: %d %s", method, target, a.Status, a.Body)
		}
		return string(a.Body)
	}
	testcluster.WaitFor(t, "a bucket", func() error { return s3Do(gateway, http.MethodPut, "/photos", "").Want(http.StatusOK) })
	testcluster.WaitFor(t, "the volume server", func() error { return testcluster.Do(http.MethodGet, volume.URL("/readyz"), "").Want(http.StatusOK) })
	do("PUT", "?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	do("PUT", "/a/kept", strings.Repeat("1", 100))
	do("PUT", "/a/kept", "1")
	do("PUT", "/b/deleted", strings.Repeat("2", 20))
	do("DELETE", "/b/deleted", "")
	const open = "/a/open%EF%BF%BF"
	upload := regexp.MustCompile(`<UploadId>(.*)</UploadId>`).FindStringSubmatch(do("POST", open+"?uploads", ""))[1]
	do("PUT", open+"?partNumber=1&uploadId="+upload, "333")
	do("PUT", open+"?partNumber=2&uploadId="+upload, "4444")

	shell := func(script string) (stdout, stderr string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), testcluster.Binary(t), "shell", "-master="+master.Addr, "-s3="+gateway, "-filer="+filer,
			"-secretFile="+filepath.Join(master.Dir, "..", "cluster.secret"), "-c", script)
		var notes strings.Builder
		cmd.Stderr = &notes
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, &notes)
		}
		return regexp.MustCompile(" +").ReplaceAllString(string(out), " "), notes.String()
	}
	const all = `"oldVersions":2,"oldVersionBytes":120,"uploads":1,"uploadBytes":7}`
	for script, want := range map[string]string{
		"s3.bucket.list -sizes -json":   `"objects":1,"sizeBytes":1,` + all,
		"s3.bucket.list -sizes":         " 1 1 B 120 B 7 B\n",
		"fs.du -json /":                 all,
		"fs.du -json /buckets/photos":   all,
		"fs.du /buckets":                " 120 B 7 B /buckets/photos\n",
		"fs.du /buckets/photos":         " 100 B 7 B /buckets/photos/a\n",
		"erasure.set -collection= auto": "Warning: auto needs at least 3 volume servers, and the cluster has 1.",
	} {
		out, _ := shell(script)
		wantText(t, script, out, want)
	}
	for _, command := range []string{"s3.key.create", "user.set"} {
		out, notes := shell(command + " -actions=Read:phtos,List:phtos/a*,Read:photos,Read:ph*,Read:/dir of-" + command)
		if strings.Contains(out, "Note") || strings.Count(notes, "Note") != 1 || !strings.Contains(notes, "there is no bucket phtos.") {
			t.Errorf("%s: stdout %q, stderr %q", command, out, notes)
		}
	}
}
