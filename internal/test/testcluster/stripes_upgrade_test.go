//go:build integration

package testcluster_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

// putCopied is putStriped for a store that has to write copies.
func (s *stripedStore) putCopied(key string) {
	s.t.Helper()
	s.await(http.MethodPut, "/"+key, noiseFor(key, stripeBytes))
	if chunks := s.rows()[key]; len(chunks) == 0 || isStriped(chunks) {
		s.t.Fatalf("%s has %+v", key, chunks)
	}
}

// TestStripesBeginAfterTheUpgrade follows docs/reference/upgrade.md with the disks of a store that 0.6.0 has created.
func TestStripesBeginAfterTheUpgrade(t *testing.T) {
	t.Parallel()
	const note = "weed shell -c store.upgrade"
	s, old := newStripedStore(t, 1, 0), released(t, "0.6.0")
	run := func(program []string, flags ...string) {
		if s.m.Process != nil {
			s.m.Term()
		}
		s.m.at.Wrap = program
		s.start(s.m, 3, append(flags, "-survive=1", "-secretFile="+s.secret)...)
		s.m.at.Wrap = nil // for the shell
	}
	run(old)
	s.await(http.MethodPut, "", "")
	s.putCopied("old")
	s.awaitHealth()

	run(nil)
	s.awaitStatus(func(text string) bool { return strings.Contains(text, note) })
	s.putCopied("new")
	run(old)
	s.wantStriped("new")

	run(nil)
	s.awaitShell(s.m, "store.upgrade -yes", "has format 4")
	s.putStriped("striped")
	s.awaitStatus(func(text string) bool { return strings.Contains(text, "May fail") && !strings.Contains(text, note) })

	run(old)
	s.m.awaitLog(t, "newer")
	run(nil, "-erasure.stripes=false")
	s.awaitMargin(s.m, 1)
	s.putCopied("off")
	s.awaitStatus(func(text string) bool {
		return strings.Contains(text, "May fail") && !strings.Contains(text, "as copies")
	})
	for _, key := range []string{"old", "new", "striped", "off"} {
		s.wantStriped(key)
	}
	if after := s.rows(); isStriped(after["old"]) || !isStriped(after["striped"]) {
		t.Errorf("an object was converted: %+v", after)
	}
}

func (s *stripedStore) awaitStatus(suits func(text string) bool) {
	s.t.Helper()
	testcluster.WaitFor(s.t, "weed status", func() error {
		if text, _ := s.shell(s.m, "status"); !suits(text) {
			return errors.New(text)
		}
		return nil
	})
}
