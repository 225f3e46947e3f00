// Package need finds what an integration test needs besides Go: programs, installed tools, and the rights of root.
//
// A test that lacks any of these fails, and says how to get it. It is never skipped, because a skipped test looks like a passed test.
package need

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Tools is the make target that installs everything for "make test-integration".
const Tools = "test-tools"

// Missing ends a test that lacks a tool which a make target installs.
func Missing(t testing.TB, tool, target string) {
	t.Helper()
	t.Fatalf("%s is missing: \"make %s\" installs it", tool, target)
}

// Program returns the path of a program in PATH.
func Program(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(t, name, Tools)
	}
	return path
}

// Cached returns the path of a file or directory that "make test-tools" puts into the user's cache.
func Cached(t testing.TB, name string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(cache, "weed-ci", name)
	if _, err := os.Stat(path); err != nil {
		Missing(t, path, Tools)
	}
	return path
}

// FromTarget returns the path that a make target passes in a variable, after it has installed a tool there.
func FromTarget(t testing.TB, variable, target string) string {
	t.Helper()
	path := os.Getenv(variable)
	if path == "" {
		t.Fatalf("%s is not set: \"make %s\" installs the tool, and runs this test", variable, target)
	}
	return path
}

// Root ends the test if err, the result of a step that only root may take, is not nil.
func Root(t testing.TB, step string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v. Run this test as root, after \"make %s\". A container must be privileged", step, err, Tools)
	}
}
