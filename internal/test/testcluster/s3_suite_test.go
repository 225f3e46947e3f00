//go:build integration && long

package testcluster

import (
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weed/internal/test/need"
)

// suiteLine is what the suite prints about a test: that it runs, and what came of it. Colours are around the first word.
var suiteLine = regexp.MustCompile(`(?m)^(?:\x1b\[\d+m)?(RUN|PASS|FAIL|SKIP) +(?:\x1b\[0m)?([^\s:]+)(.*)`)

// TestS3Suite runs the client side of Versity's public suite against a server. Each of its tests passes or stands in
// s3-suite-excused.txt with a reason; one that stands there and passes, or is gone, is a failure, too. The suite takes long to
// build, so that only `make s3-suite` runs it.
func TestS3Suite(t *testing.T) {
	suite := need.FromTarget(t, "WEED_S3_SUITE", "s3-suite")
	excused := readExcused(t, filepath.Join("testdata", "s3-suite-excused.txt"))
	outcomes := map[string]string{}
	// full-flow includes the group access-control. The groups s3-iam and s3-iam-session are for that server's own IAM service, with roles.
	// With versioning, full-flow omits two tests that apply here. The last test needs a server without buckets, and failed tests leave theirs.
	for _, group := range []string{"full-flow --parallel", "ListObjectVersions_VD_success", "PutObject_racey_success", "ListBuckets_empty_success"} {
		t.Run(group, func(t *testing.T) { // apart, so that the server's log is shown only when that is what broke
			maps.Copy(outcomes, runSuite(t, suite, group))
		})
	}
	passed := 0
	for _, name := range slices.Sorted(maps.Keys(outcomes)) {
		outcome, isExcused := outcomes[name], excused[name] != ""
		delete(excused, name)
		switch ok := outcome == "PASS" || outcome == "SKIP"; {
		case ok && isExcused:
			t.Errorf("%s passes: take it out of the list of excused tests", name)
		case ok:
			passed++
		case !isExcused:
			t.Errorf("%s %s", name, outcome)
		default:
			t.Logf("excused: %s %.300s", name, outcome)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(excused)) {
		t.Errorf("%s is excused, but there is no such test", name)
	}
	t.Logf("%d tests, %d passed", len(outcomes), passed)
}

// runSuite runs a group of tests against a server of its own, and returns what came of each.
func runSuite(t *testing.T, suite, group string) map[string]string {
	t.Helper()
	addr, master := startS3Store(t)
	args := []string{"test", "-a", "TESTER", "-s", "secret", "-e", "http://" + addr}
	cmd := exec.Command(suite, append(args, strings.Fields(group+" --versioning-enabled")...)...)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + cmd.Dir, "TMPDIR=" + cmd.Dir, "AWS_EC2_METADATA_DISABLED=true",
		"WEED=" + Binary(t), "MASTER=" + master.Addr, "WEED_SECRET_FILE=" + filepath.Join(filepath.Dir(master.Dir), "cluster.secret")}
	standIn, err := filepath.Abs("testdata/s3/suite-admin.sh")
	const mayCreate = `{"Statement": {"Effect": "Allow", "Action": "s3:CreateBucket", "Resource": "*"}}`
	err = errors.Join(err, os.Symlink(standIn, filepath.Join(cmd.Dir, "versitygw")), os.WriteFile(filepath.Join(cmd.Dir, "create.json"), []byte(mayCreate), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	out, _ := cmd.CombinedOutput() // it fails when any test does
	if _, trace, crashed := strings.Cut(string(out), "\npanic: "); crashed {
		t.Fatalf("the suite has crashed: %.2000s", trace)
	}
	outcomes := map[string]string{}
	for _, line := range suiteLine.FindAllStringSubmatch(string(out), -1) {
		switch verdict, name, why := line[1], line[2], line[3]; {
		case strings.HasPrefix(outcomes[name], "failed"): // several tests have the same name
		case verdict == "RUN":
			outcomes[name] = "did not end, or left its bucket"
		case verdict == "FAIL":
			outcomes[name] = "failed" + why
		default:
			outcomes[name] = verdict
		}
	}
	if len(outcomes) == 0 {
		t.Fatalf("the suite ran no test:\n%s", out)
	}
	return outcomes
}

// readExcused returns the reasons by the names of tests. Lines are sorted, so that two changes to the list rarely meet.
func readExcused(t *testing.T, path string) map[string]string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	excused, last := map[string]string{}, ""
	for line := range strings.Lines(string(text)) {
		name, reason, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if reason == "" || name <= last {
			t.Fatalf("%s: %q: lines are a name, a tab and a reason, each name once and in order", path, line)
		}
		excused[name], last = reason, name
	}
	return excused
}
