//go:build integration

package cmd

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weed/internal/test/freeport"
)

// openTerminal returns the two ends of a new pseudo-terminal.
func openTerminal(t *testing.T) (screen, terminal *os.File) {
	t.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal("this system has no pseudo-terminals:", err)
	}
	screen = os.NewFile(uintptr(fd), "screen")
	t.Cleanup(func() { _ = screen.Close() })
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = terminal.Close() })
	return screen, terminal
}

// TestWelcome starts a server in a terminal twice. The first start shows the key, and both show a command that prints it.
func TestWelcome(t *testing.T) {
	s3 := freeport.Port(t)
	args := []string{"server", "-s3", "-dir=" + t.TempDir() + "/my data",
		fmt.Sprint("-master.port=", freeport.Port(t)), fmt.Sprint("-volume.port=", freeport.Port(t)), fmt.Sprint("-s3.port=", s3)}
	var key string
	for range 2 {
		screen, terminal := openTerminal(t)
		command := exec.Command(build(t), args...)
		command.Stdin, command.Stdout, command.Env = terminal, terminal, []string{"HOME=" + t.TempDir()}
		p := launch(t, command)
		_ = screen.SetReadDeadline(time.Now().Add(patience))
		var shown, last string
		for lines := bufio.NewScanner(screen); !strings.Contains(last, " key list ") && lines.Scan(); shown += last + "\n" {
			last = lines.Text()
			if _, secret, found := strings.Cut(last, "AWS_SECRET_ACCESS_KEY="); found {
				key = secret
			}
		}
		if key == "" || !strings.Contains(shown, fmt.Sprint("S3       http://127.0.0.1:", s3)) {
			t.Fatalf("the terminal shows:\n%s", shown)
		}
		if out, err := exec.Command("sh", "-c", last).CombinedOutput(); err != nil || !strings.Contains(string(out), key) {
			t.Errorf("%s: %s, %v", last, out, err)
		}
		p.signal(t, syscall.SIGTERM)
		p.exit(t)
	}
}
