//go:build integration

package raftstore

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
)

// TestKillKeepsWhatWasAcknowledged kills a process in the middle of proposals, again and again.
func TestKillKeepsWhatWasAcknowledged(t *testing.T) {
	t.Parallel()
	dir, acknowledged := t.TempDir(), -1
	for round := range 5 {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$")
		child.Env = append(os.Environ(), childDir+"="+dir)
		child.Stderr = os.Stderr
		out, err := child.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := child.Start(); err != nil {
			t.Fatal(err)
		}
		lines := bufio.NewScanner(out)
		for goal := acknowledged + 20 + 13*round; lines.Scan(); {
			if _, err := fmt.Sscan(lines.Text(), &acknowledged); err != nil {
				t.Fatalf("child printed %q", lines.Text())
			}
			if acknowledged == goal {
				_ = child.Process.Kill()
			}
		}
		_ = child.Wait()

		n := newNodes(t, 1)[0]
		n.dir = dir
		n.adapt = func(c *Config) { c.ID = "127.0.0.1:9333" }
		n.start()
		await(t, "ready", func() bool { return n.Ready(t.Context()) == nil })
		got := n.machine.list()
		n.stop()
		// The command that was under way when the process died may be there too.
		if want := numbered("c", len(got)); !slices.Equal(got, want) || len(got) <= acknowledged {
			t.Fatalf("round %d: %d commands after %d were acknowledged: %v", round, len(got), acknowledged+1, got)
		}
	}
}
