//go:build integration

package demo

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weed/internal/test/freeport"
	"weed/internal/test/need"
)

const root = "../.." // of the project

var binary string // which make builds for the first test that needs it

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "weed-demo-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	binary = "BIN=" + dir + "/weed"
	code := m.Run()
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

// needs fails the test if a tool is missing.
func needs(t *testing.T, tools ...string) {
	t.Helper()
	for _, tool := range tools {
		need.Program(t, tool)
	}
}

// demo is a running "make demo". A terminal's Ctrl-C reaches all processes of a group, so it has one of its own.
type demo struct {
	t       *testing.T
	cmd     *exec.Cmd
	lines   *bufio.Scanner // what it prints
	ended   chan error
	printed []string
}

func start(t *testing.T, line string, variables ...string) *demo {
	t.Helper()
	d := &demo{t: t, cmd: exec.Command("sh", "-c", "exec "+line+` "$@"`, "sh"), ended: make(chan error, 1)}
	d.cmd.Args = append(d.cmd.Args, variables...)
	d.cmd.Dir = root
	d.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, in := io.Pipe()
	d.lines = bufio.NewScanner(out)
	d.cmd.Stdout, d.cmd.Stderr = in, in
	if err := d.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		err := d.cmd.Wait()
		_ = in.Close()
		d.ended <- err
	}()
	t.Cleanup(func() {
		_ = syscall.Kill(-d.cmd.Process.Pid, syscall.SIGKILL)
		_ = out.Close()
		if t.Failed() {
			t.Log(strings.Join(d.printed, "\n"))
		}
	})
	return d
}

// until reads what the demo prints until a line has the text, and returns it from there.
func (d *demo) until(text string) string {
	d.t.Helper()
	for d.lines.Scan() {
		d.printed = append(d.printed, d.lines.Text())
		if _, after, found := strings.Cut(d.lines.Text(), text); found {
			return after
		}
	}
	d.t.Fatalf("the demo has ended without %q", text)
	return ""
}

// end reads the rest and returns the exit code as a shell shows it.
func (d *demo) end() int {
	for d.lines.Scan() {
		d.printed = append(d.printed, d.lines.Text())
	}
	<-d.ended
	if status := d.cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signaled() {
		return 128 + int(status.Signal())
	}
	return d.cmd.ProcessState.ExitCode()
}

// TestFirstCommands runs the first command of README.md on free ports, then what it says to try next; stops it, and starts
// it again with its data.
func TestFirstCommands(t *testing.T) {
	needs(t, "make", "curl", "bash")
	blocks := commands(t, "README.md")
	if len(blocks) < 2 || !slices.Equal(blocks[0], []string{"make demo"}) || !slices.Equal(blocks[1], []string{"make test"}) {
		t.Fatalf("README.md begins with %q", blocks)
	}
	dir := t.TempDir()
	master, volumes, s3 := freeport.Port(t), freeport.Port(t), freeport.Port(t)
	variables := []string{binary, "DATA=" + dir + "/data", fmt.Sprintf("ARGS=-master.port=%d -volume.port %d -s3.port=%d", master, volumes, s3)}

	d := start(t, blocks[0][0], variables...)
	if back := d.until(" and read it back: "); back != "hello weed!" {
		t.Errorf("the demo reads %q", back)
	}
	read := "curl" + d.until(" read it              curl")
	steps := []string{read, "curl" + d.until(" store another file   curl"), "curl" + d.until(" find a file by fid   curl")}
	remove := "curl" + d.until(" delete it            curl")
	key, endpoint := d.until("  export "), d.until("  export ")
	d.until("Ctrl-C stops the store")
	bucket := "export " + key + " " + endpoint + `; curl -sSf -X PUT --aws-sigv4 aws:amz:us-east-1:s3 -u $AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY \
		-H x-amz-content-sha256:UNSIGNED-PAYLOAD $AWS_ENDPOINT_URL/photos`
	if out, err := exec.Command("sh", "-c", bucket).CombinedOutput(); err != nil {
		t.Errorf("%s: %s, %v", bucket, out, err)
	}
	for _, step := range steps {
		command := exec.Command("sh", "-c", step)
		command.Dir = root
		if out, err := command.Output(); err != nil || !strings.Contains(string(out), "hello weed!") && !strings.Contains(string(out), `"README.md"`) {
			t.Errorf("%s: %s, %v", step, out, err)
		}
	}

	// A second one at the same ports says how to start, and leaves the first alone.
	second := start(t, blocks[0][0], variables[0], "DATA="+dir+"/other", variables[2])
	advice := second.until(fmt.Sprintf("ports %d and %d and %d are in use: stop the other processes or choose other ports: ", master, s3, volumes))
	if !strings.HasPrefix(advice, "make demo ARGS='") {
		t.Errorf("advice %q", advice)
	}
	if code := second.end(); code != 2 {
		t.Errorf("exit code %d of make where the ports are taken", code)
	}

	_ = syscall.Kill(-d.cmd.Process.Pid, syscall.SIGINT)
	if code := d.end(); code != 130 || !strings.Contains(strings.Join(d.printed, "\n"), "weed server has ended") {
		t.Errorf("exit code %d after Ctrl-C", code)
	}

	d = start(t, blocks[0][0], variables...)
	if again := d.until("  export "); again != key {
		t.Errorf("the second start shows the key %s, the first %s", again, key)
	}
	d.until("Ctrl-C stops the store")
	if out, err := exec.Command("sh", "-c", read).Output(); err != nil || string(out) != "hello weed!\n" {
		t.Errorf("the file of the first start: %q, %v", out, err)
	}
	if out, err := exec.Command("sh", "-c", remove).Output(); err != nil || !strings.Contains(string(out), `"size":12`) {
		t.Errorf("%s: %q, %v", remove, out, err)
	}
	_ = d.cmd.Process.Signal(syscall.SIGTERM) // as "kill" does
	if code := d.end(); code != 143 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
}

// TestMissingTools: what is missing is named, with what to do, before anything is built.
func TestMissingTools(t *testing.T) {
	needs(t, "make", "bash")
	dir := t.TempDir()
	for _, tool := range []string{"make", "bash", "sed"} {
		path, err := exec.LookPath(tool)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(path, filepath.Join(dir, tool)); err != nil {
			t.Fatal(err)
		}
	}
	old := filepath.Join(dir, "oldgo")
	if err := os.WriteFile(old, []byte("#!/bin/sh\necho 'go: go.mod requires go >= 1.26' >&2\nexit 1\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ target, goes, want string }{
		{"demo", old, "curl is missing: install it"},
		{"build", "go", "Go is missing: install Go 1."},
		{"test", "go", "Go is missing: install Go 1."},
		{"build", old, "let this one fetch it: unset GOTOOLCHAIN"},
	} {
		cmd := exec.Command("make", c.target, "GO="+c.goes, binary)
		cmd.Dir = root
		cmd.Env = append(os.Environ(), "PATH="+dir)
		out, err := cmd.CombinedOutput()
		if err == nil || !strings.Contains(string(out), c.want) || strings.Contains(string(out), "go build") {
			t.Errorf("make %s: %v, %s; want %q", c.target, err, out, c.want)
		}
	}
}

// TestInstall installs below a directory of the test, completes a flag as bash does, and takes all away again.
func TestInstall(t *testing.T) {
	needs(t, "make", "bash", "install")
	dir := t.TempDir()
	to := filepath.Join(dir, "package root", "opt")
	run := func(target string) {
		t.Helper()
		cmd := exec.Command("make", target, binary, "DESTDIR="+dir+"/package root", "PREFIX=/opt")
		cmd.Dir = root
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("make %s: %v, %s", target, err, out)
		}
	}
	files := func() (list []string) {
		_ = filepath.WalkDir(to, func(path string, entry os.DirEntry, _ error) error {
			if entry != nil && !entry.IsDir() {
				list = append(list, strings.TrimPrefix(path, to+"/"))
			}
			return nil
		})
		return list
	}
	run("install")
	want := []string{"bin/weed", "share/bash-completion/completions/weed", "share/fish/vendor_completions.d/weed.fish", "share/zsh/site-functions/_weed"}
	if got := files(); !slices.Equal(got, want) {
		t.Errorf("installed %q, want %q", got, want)
	}
	complete := exec.Command("bash", "-c", `source "$0"; COMP_WORDS=(weed volume -por) COMP_CWORD=2 COMP_LINE="weed volume -por" COMP_POINT=16 COMP_TYPE=9
		_get_comp_words_by_ref() { cur=-por prev=volume words=(weed volume -por) cword=2; }
		compopt() { :; }
		__start_weed; echo "${COMPREPLY[@]}"`, filepath.Join(to, want[1]))
	complete.Env = append(os.Environ(), "PATH="+to+"/bin:"+os.Getenv("PATH"))
	if out, err := complete.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != "-port" {
		t.Errorf("bash completes -por to %q, %v", out, err)
	}
	run("uninstall")
	if left := files(); len(left) > 0 {
		t.Errorf("left behind: %q", left)
	}
}
