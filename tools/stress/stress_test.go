//go:build integration

package stress

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/internal/test/need"
)

const committed = `package p

import "testing"

var want = 1

func TestA(t *testing.T) {
	t.Log("a")
}

func TestB(t *testing.T) {
	if want != 1 {
		t.Fail()
	}
}
`

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// stress returns the script's command in a new repository, in which one file was written after the only commit.
func stress(t *testing.T, base, file, content string) *exec.Cmd {
	t.Helper()
	dir := t.TempDir()
	write(t, filepath.Join(dir, "go.mod"), "module p\n")
	write(t, filepath.Join(dir, "p_test.go"), committed)
	for _, args := range []string{"init", "add .", "-c user.name=test -c user.email=test@example.com -c commit.gpgSign=false commit -m first"} {
		if out, err := exec.Command(need.Program(t, "git"), append([]string{"-C", dir}, strings.Fields(args)...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v\n%s", args, err, out)
		}
	}
	write(t, filepath.Join(dir, file), content)
	script, err := filepath.Abs("stress.sh")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(script, base, "2", "300", need.Program(t, "go"), "test", "-vet=off", "-count=1", "-v", "-timeout=5m")
	cmd.Dir = dir
	return cmd
}

func TestStressChoosesTests(t *testing.T) {
	changedTest := strings.Replace(committed, `"a"`, `"b"`, 1)
	const failing = "package p\n\nimport \"testing\"\n\nfunc TestC(t *testing.T) {\n\tt.Fail()\n}\n"
	for name, c := range map[string]struct {
		base, file, content string
		passes              bool
		says                string
	}{
		"a test":              {"HEAD", "p_test.go", changedTest, true, ": TestA\n"},
		"a test and a helper": {"HEAD", "p_test.go", strings.Replace(changedTest, "want = 1", "want = 2", 1), false, "--- FAIL: TestB"},
		"an example":          {"HEAD", "p_test.go", changedTest + "\nfunc Example() {\n\t// Output: x\n}\n", false, "--- FAIL: Example"},
		"a new file":          {"HEAD", "new_test.go", failing, false, "--- FAIL: TestC"},
		"a harness":           {"HEAD", "new_test.go", "package p\n\nfunc init() { want = 2 }\n", false, "--- FAIL: TestB"},
		"another build tag":   {"HEAD", "new_test.go", "//go:build long\n\n" + failing, false, "TestC did not run"},
		"no test":             {"HEAD", "notes.txt", "", false, "No test has changed"},
		"no commit":           {"nope", "p_test.go", changedTest, false, "BASE=nope"},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := stress(t, c.base, c.file, c.content).CombinedOutput()
			if (err == nil) != c.passes || !strings.Contains(string(out), c.says) {
				t.Errorf("%v; want passes=%v and %q:\n%s", err, c.passes, c.says, out)
			}
		})
	}
}

const hanging = "package p\n\nimport \"testing\"\n\nfunc TestHangs(*testing.T) {\n\tselect {}\n}\n"

func TestStressKeepsToItsTime(t *testing.T) {
	cmd := stress(t, "HEAD", "new_test.go", hanging)
	cmd.Args[3] = "2"
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "did not end within 2 s") {
		t.Errorf("a test that hangs: %v\n%s", err, out)
	}
	cmd = stress(t, "HEAD", "new_test.go", hanging)
	cmd.Args = append(cmd.Args[:2], "1000000", "6", "sh", "-c", "echo TestHangs") // a command that passes at once
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), " of 1000000 rounds have run") {
		t.Errorf("more rounds than fit: %v\n%s", err, out)
	}
}

func TestStressLeavesNoProcess(t *testing.T) {
	cmd := stress(t, "HEAD", "new_test.go", hanging)
	// Every process inherits this pipe, so it ends only when the last process has ended.
	alive, inherited, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer alive.Close()
	cmd.Stdout, cmd.ExtraFiles = inherited, []*os.File{inherited}
	err = cmd.Start()
	_ = inherited.Close()
	if err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(alive); !strings.HasSuffix(lines.Text(), "RUN   TestHangs"); {
		if !lines.Scan() {
			t.Fatal("the test did not begin:", cmd.Wait())
		}
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if cmd.Wait() == nil {
		t.Error("an interrupted run has passed")
	}
	if err := alive.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, alive); err != nil {
		t.Error("a process is left:", err)
	}
}
