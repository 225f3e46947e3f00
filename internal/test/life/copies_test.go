//go:build integration && linux

package life

import (
	"errors"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"

	"weed/internal/cluster/clusterid"
	"weed/internal/test/testcluster"
)

// tryCopy copies all disks of the stopped store to other machines, and starts the copy beside the running original. The copy has to exit.
// After weed detach it serves the same data, and its clients delete that data. The next "settle" finds any harm to the original.
func (l *life) tryCopy([]string) {
	defer l.clients.hold()()
	items := l.clients.ledger.unchangedSince(l.clients.ledger.certain())
	for _, m := range l.home.machines {
		l.stop(m)
	}
	staging := l.copyDisks()
	for _, m := range l.home.machines {
		l.home.start(m)
	}
	l.await("the original is in sync again", 2*patience, l.home.checkSynced)
	staging.requireRefusal("run weed detach on each of its machines")

	id := clusterid.New().Line().String()
	for _, m := range staging.machines {
		_, err := staging.tool("detach", "-yes", "-store="+id, m.dirsFlag())
		l.must(err)
	}
	if slices.ContainsFunc(staging.flags, func(flag string) bool { return strings.HasPrefix(flag, "-filer.postgres=") }) {
		staging.requireRefusal("the metadata belongs to the original")
		return
	}
	for _, m := range staging.machines {
		staging.start(m)
	}
	l.readRestored(staging, point{items: items})
	for it := range items {
		staging.tryDelete(it)
	}
	l.await("the copy takes a write", patience, func() error {
		return staging.send(filePort, 0, http.MethodPut, "/staging", make([]byte, 100_000)).Want(http.StatusCreated)
	})
	l.await("the copy is in sync", 2*patience, staging.checkSynced)
	for _, m := range staging.machines {
		l.stop(m)
	}
}

// copyDisks returns a store with the flags of the stopped home, and with copies of its disks.
func (l *life) copyDisks() *store {
	staging := l.newStore("copy")
	staging.secretFile, staging.givesFile, staging.flags = l.home.secretFile, l.home.givesFile, l.home.flags
	for i, m := range l.home.machines {
		for k, from := range m.disks {
			staging.addDisk(string(rune('u'+i)) + "-" + from.name)
			// A damaged file that the store has set aside may still have its bad sector.
			if out, err := exec.Command("cp", "-a", from.Dir+"/.", staging.machines[i].disks[k].Dir).CombinedOutput(); err != nil {
				l.t.Logf("the copy of %s is incomplete: %s", from.name, out)
			}
		}
	}
	return staging
}

// requireRefusal starts all machines, and requires that each exits with a reason.
func (s *store) requireRefusal(reason string) {
	for _, m := range s.machines {
		s.start(m)
	}
	for _, m := range s.machines {
		s.require("promises", "the copy exits: "+reason, patience, func() error {
			log, _ := os.ReadFile(m.log)
			if !m.hasEnded() || !strings.Contains(string(log), reason) {
				return errors.New(string(log[max(len(log)-2000, 0):]))
			}
			return nil
		})
		s.awaitEnd(m)
	}
}

// tryDelete ignores the response, because some items are locked.
func (s *store) tryDelete(it *item) {
	if it.port != blobPort {
		s.send(it.port, 0, http.MethodDelete, it.path, nil)
	} else if url, token, _ := s.locate(0, it.path); url != "" {
		testcluster.DoWithin(requestTime, http.MethodDelete, url, "", "Authorization: "+token)
	}
}
