package loopdisk

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/internal/test/need"
)

const privateVariable = "WEEDTEST_PRIVATE_MOUNTS"

// InPrivateMounts reports whether the test runs in a mount namespace of its own. If not, it has run the test there, and the caller returns.
// The other process gets the test's own flags, which need the form -name=value.
func InPrivateMounts(t *testing.T) bool {
	t.Helper()
	if os.Getenv(privateVariable) != "" {
		return true
	}
	args := []string{"-test.v", "-test.timeout=0", "-test.run=^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"}
	for _, arg := range os.Args[1:] {
		if strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "-test.") {
			args = append(args, arg)
		}
	}
	child := exec.Command(os.Args[0], args...)
	// The output belongs to this test, also while other tests run. A drive may keep the pipe open after the child has ended.
	child.Env, child.Stdout, child.Stderr, child.WaitDelay = append(os.Environ(), privateVariable+"=1"), t.Output(), t.Output(), time.Second
	child.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // Go then makes all mounts private
	need.Root(t, "create a mount namespace", child.Start())
	if err := child.Wait(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		t.Error(err)
	}
	return false
}
