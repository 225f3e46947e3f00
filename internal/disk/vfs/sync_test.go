package vfs

import (
	"bytes"
	"go/build"
	"os"
	"testing"
)

// No test can see whether a drive has flushed its cache, so this test reads the files that are built for macOS.
func TestMacOSNeverUsesPlainFsync(t *testing.T) {
	macOS := build.Default
	macOS.GOOS = "darwin"
	built, err := macOS.ImportDir(".", 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range built.GoFiles {
		if source, err := os.ReadFile(name); err != nil || bytes.Contains(source, []byte(".Fsync")) {
			t.Errorf("%s must sync through package os, which uses F_FULLFSYNC (%v)", name, err)
		}
	}
}
