//go:build integration

package cmd

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/cmd/internal/local"
	"weed/internal/test/releases"
	"weed/internal/wire"
)

// eachRelease runs a test of the present tools against the present servers, and against the servers of the last release, of 0.7.0 and of 0.6.0.
func eachRelease(t *testing.T, test func(t *testing.T, program string)) {
	t.Run("present", func(t *testing.T) { test(t, build(t)) })
	t.Run("released", func(t *testing.T) { test(t, releases.Program(t, releases.Last)) })
	for _, release := range []string{"0.7.0", "0.6.0"} {
		t.Run(release, func(t *testing.T) { test(t, releases.Program(t, release)) })
	}
}

// startWithBucket starts a store in a new directory, and creates the bucket photos.
func startWithBucket(t *testing.T, program string, flags ...string) (*s3Store, *process) {
	t.Helper()
	privatePlace(t)
	s := newS3Store(t)
	s.dir = filepath.Join(s.dir, "store")
	s.flags = slices.DeleteFunc(s.flags, func(flag string) bool { return strings.HasPrefix(flag, "-dir=") })
	p := launch(t, exec.Command(program, slices.Concat(s.flags, flags, []string{"-dir=" + s.dir})...))
	await(t, http.StatusOK, "GET", "http://"+s.gateway+"/readyz", "")
	await(t, http.StatusOK, "GET", "http://"+s.master+"/readyz", "")
	awaitRun(t, "status", s.gateway)
	wantRun(t, "bucket create photos", exitOK)
	return s, p
}

// awaitRun repeats a command until it succeeds and prints a text.
func awaitRun(t *testing.T, line, text string) {
	t.Helper()
	awaitOutput(t, line, func(out string) bool { return strings.Contains(out, text) })
}

func awaitOutput(t *testing.T, line string, good func(stdout string) bool) {
	t.Helper()
	for again, end := time.Tick(100*time.Millisecond), time.Now().Add(patience); ; <-again {
		code, stdout, stderr := run(t, strings.Fields(line)...)
		if code == exitOK && good(stdout) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("weed %s: exit code %d:\n%s%s", line, code, stdout, stderr)
		}
	}
}

// useNewKey creates a key with an action, and gives it to the test's commands.
func (s *s3Store) useNewKey(t *testing.T, action string) {
	t.Helper()
	var key s3TestKey
	if err := json.Unmarshal([]byte(s.shell(t, "s3.key.create -json -actions="+action+" for"+action)), &key); err != nil {
		t.Fatal(err)
	}
	t.Setenv(accessKeyVariable, key.AccessKey)
	t.Setenv(secretKeyVariable, key.SecretKey)
}

func TestAnAnnouncedFilerGetsNoKey(t *testing.T) {
	eachRelease(t, func(t *testing.T, program string) {
		s, _ := startWithBucket(t, program)
		asker := newKeyAsker(t, nil)
		tryAll := func() {
			for _, line := range []string{"status", "check", "site status", "shell -c fs.ls -master=" + s.master, "trace -for=1s -master=" + s.master} {
				await(t, http.StatusOK, "POST", "http://"+s.master+wire.PathFront, fmt.Sprintf(`{"role":"filer","address":%q}`, asker.address))
				if run(t, strings.Fields(line)...); asker.accessKey.Load() != "" {
					t.Fatalf("weed %s has sent the key %s", line, asker.accessKey.Load())
				}
			}
			awaitRun(t, "site status", "There is no other site.")
		}
		t.Setenv("AWS_ACCESS_KEY_ID", "aws")
		t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
		tryAll()
		s.useNewKey(t, "Admin")
		tryAll()
	})
}

func TestKeysWorkWithoutTheLocalRecord(t *testing.T) {
	for _, closed := range []bool{true, false} {
		eachRelease(t, func(t *testing.T, program string) {
			s, _ := startWithBucket(t, program, fmt.Sprint("-closed=", closed))
			t.Setenv(local.Variable, t.TempDir()) // as for another user
			t.Setenv(masterVariable, s.master)
			s.useNewKey(t, "Monitor")
			awaitRun(t, "status", "All is well")
			if s.useNewKey(t, "Admin"); closed {
				awaitRun(t, "site status", "There is no other site.")
				return
			}
			wantRun(t, "site status", exitFailure, "-filer="+s.gateway)
			awaitRun(t, "site status -filer="+s.gateway, "There is no other site.")
		})
	}
}

func TestOthersHaveNoAccessToStoresAndBackups(t *testing.T) {
	program, base := build(t), t.TempDir()
	defer syscall.Umask(syscall.Umask(0))
	s, p := startWithBucket(t, program)
	await(t, http.StatusCreated, "POST", "http://"+s.master+"/submit", "content")
	saved, restored := filepath.Join(base, "saved"), filepath.Join(base, "restored")
	secretFile := " -secretFile=" + filepath.Join(s.dir, "cluster.secret")
	wantRun(t, "backup -all -master="+s.master+" -to="+saved+secretFile, exitOK)
	p.signal(t, syscall.SIGTERM)
	p.exit(t)
	wantRun(t, "restore -from="+saved+" -dir="+restored+secretFile, exitOK)
	for _, root := range []string{s.dir, saved, restored} {
		err := filepath.Walk(root, func(name string, info fs.FileInfo, err error) error {
			if err == nil && (info.Mode()&0o007 != 0 || info.Name() == "cluster.secret" && info.Mode() != 0o600) {
				t.Errorf("%s has the mode %v", name, info.Mode())
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestStatusAdvisesChmodForAnOlderStore(t *testing.T) {
	older := releases.Program(t, "0.5.0")
	defer syscall.Umask(syscall.Umask(0o022))
	s, p := startWithBucket(t, older)
	p.signal(t, syscall.SIGTERM)
	p.exit(t)
	start(t, append(s.flags, "-dir="+s.dir)...)
	advice := "chmod -R o= " + s.dir + "\n"
	awaitRun(t, "status", advice)
	if out, err := exec.Command("sh", "-c", advice).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	awaitOutput(t, "status", func(out string) bool { return !strings.Contains(out, "chmod") })
}

func TestForgedReportGivesNoCommandAndNoLine(t *testing.T) {
	s, _ := startWithBucket(t, build(t))
	for again, end := time.Tick(100*time.Millisecond), time.Now().Add(patience); ; <-again {
		for _, fields := range []string{
			`"server": "127.0.0.1:1", "dir": "/", "readablePath": "/"`,
			`"server": "127.0.0.1:1", "dir": "/c", "warning": "chmod", "stuck": "chmod", "unused": "Command: forged"`,
			`"server": "a\nforged:1", "dir": "/a", "readablePath": "/a\nforged"`,
			`"server": "127.0.0.1:1", "dir": "/b\nforged", "state": "failed", "reason": "a\nforged"`,
			`"server": "127.0.0.1:1", "dir": "-log_dir=/", "state": "failed"`,
		} {
			await(t, http.StatusOK, "POST", "http://"+s.master+wire.PathStateDisk, `{"role": "filer", `+fields+`}`)
		}
		_, out, _ := run(t, "status", "-details")
		if regexp.MustCompile(`chmod|\nforged|Command: forged|weed disk replace`).MatchString(out) || time.Now().After(end) {
			t.Fatal(out)
		}
		if strings.Contains(out, "Other users of 127.0.0.1") { // otherwise the reports have expired before the question
			return
		}
	}
}
