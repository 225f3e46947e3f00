//go:build integration && linux

package life

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
)

// otherStore returns an empty store of one machine, with the same secret.
func (l *life) otherStore() (*store, *machine) {
	other := l.newStore("other")
	other.secretFile, other.givesFile = l.home.secretFile, true
	other.addDisk(fmt.Sprint("r", len(l.everyMachine)))
	return other, other.machines[0]
}

// tryBackupAt runs the last backup at the address of a stopped machine. The clients are held, because they can't tell the two stores apart.
// The other machines write meanwhile, and those writes must outlive the trial.
func (l *life) tryBackupAt(m *machine) {
	defer l.clients.hold()()
	trial, in := l.otherStore()
	in.node = m.node
	l.startRestored(trial, l.backups.last())
	each := func(method string, body []byte, status int) {
		for _, turn := range l.home.turns() {
			l.require("promises", "the store works beside a trial", patience, func() error {
				// No gateway has file ids for a new collection, so it has to ask the masters.
				return l.home.send(filePort, turn, method, fmt.Sprintf("/beside%d?collection=beside%[1]d", turn), body).Want(status)
			})
		}
	}
	each(http.MethodPut, make([]byte, 100_000), http.StatusCreated)
	l.kill(in)
	each(http.MethodGet, nil, http.StatusOK)
}

var strangerRefused = regexp.MustCompile(`belongs to the store|has the files of another server`)

// tryStrangersDisk starts a stopped machine with one more disk, on which another store has run. It stops the machine again.
func (l *life) tryStrangersDisk(m *machine) {
	defer l.clients.hold()()
	other, in := l.otherStore()
	other.start(in)
	l.await("the other store takes a write", patience, func() error {
		return other.send(filePort, 0, http.MethodPut, "/strange", make([]byte, 100_000)).Want(http.StatusCreated)
	})
	l.stop(in)
	theirs := func() []byte {
		sums, err := exec.Command("sh", "-c", `cd "$0" && sha256sum *.dat .weed.cluster`, in.dirs()).Output()
		l.must(err)
		return sums
	}
	before, mistaken := theirs(), *m
	mistaken.disks, mistaken.log = slices.Concat(m.disks, in.disks), filepath.Join(l.logs, "stranger.log")
	l.home.start(&mistaken)
	l.require("truth", "the disk of another store is refused", patience, func() error {
		if log, _ := os.ReadFile(mistaken.log); !strangerRefused.Match(log) {
			return errors.New(string(log[max(len(log)-2000, 0):]))
		}
		return nil
	})
	l.stop(&mistaken)
	if after := theirs(); !bytes.Equal(before, after) {
		l.violate("promises", "the disk of another store has changed from\n%s to\n%s", before, after)
	}
}

// shelve swaps a disk of a stopped machine for an empty disk. The old disk is kept under the second name, which is also another path.
func (l *life) shelve(args []string) {
	l.home.addDisk(args[1])
	from, to := l.disk(args[0]), l.disk(args[1])
	l.must(exec.Command("cp", "-a", from.Dir+"/.", to.Dir).Run())
	l.remove(args[1:])
	l.shelved = to
	l.swap(from)
}

// unshelve adds the disk that shelve has kept.
func (l *life) unshelve(args []string) {
	m := l.machine(args[0][:1])
	l.home.mu.Lock()
	defer l.home.mu.Unlock()
	m.disks = append(m.disks, l.shelved)
}
