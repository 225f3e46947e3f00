package cmd

import (
	"fmt"
	"os"
	"testing"

	"weed/cmd/internal/local"
)

var scratch string // a directory that lives as long as the tests

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "weed-cmd-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	scratch = dir
	if err := os.Setenv("TMPDIR", dir); err != nil { // glog writes there what is logged between two tests
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	if err := os.Setenv(local.Variable, dir); err != nil { // no command may find a server that these tests have not started
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	_ = os.RemoveAll(dir)
	os.Exit(code)
}
