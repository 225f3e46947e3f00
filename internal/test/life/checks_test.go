//go:build integration && linux

package life

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"weed/internal/test/testcluster"
)

// restartEnded does what systemd does with a server that has ended.
func (l *life) restartEnded() {
	for _, m := range l.home.machines {
		if m.ended != nil && m.hasEnded() {
			l.t.Logf("the server of %s has ended by itself, and is started again", m.name)
			l.awaitEnd(m)
			l.home.start(m)
		}
	}
}

// checkWhole returns an error unless the store says that all is well.
func (l *life) checkWhole() error {
	now, err := l.attend()
	if err = errors.Join(err, now.err()); err != nil {
		return err
	}
	return l.home.checkSynced()
}

// serve comes while faults last that the store promises to survive. All machines that are unharmed have to serve reads and writes.
func (l *life) serve([]string) {
	defer l.clients.hold()()
	began := time.Now()
	l.readLedger(false)
	read := time.Since(began)
	l.require("promises", "a round of writes succeeds during the fault", *failoverTime, l.writeRound)
	l.t.Logf("the ledger was read after %.1f s, and writes succeeded after %.1f s", read.Seconds(), time.Since(began).Seconds())
	l.require("truth", "weed status names the disks that are out", *failoverTime, l.checkFaultsAreNamed)
}

// writeRound writes objects, files and blobs through each machine that serves. It ends at the first failure, so a store that fails
// a share of its writes does not pass.
func (l *life) writeRound() error {
	c := l.clients
	for _, turn := range l.home.turns() {
		body := newBody(l.random, []int{100, 20_000, 50_000}[l.random.IntN(3)])
		for _, port := range []int{objectPort, filePort} {
			it := c.ledger.add(port, fmt.Sprintf("/objects/served-%x.", l.random.Uint64()), content{})
			put := func() testcluster.Answer { return c.storeOf(port).send(port, turn, http.MethodPut, it.path, body) }
			if err := errorOf(c.ledger.write(it, contentOf(body), put)); err != nil {
				return fmt.Errorf("%s: %w", it, err)
			}
		}
		path, err := l.home.submit(turn, "", body, requestTime)
		if err != nil {
			return fmt.Errorf("a blob: %w", err)
		}
		c.ledger.add(blobPort, path, contentOf(body))
	}
	// A set with a column on the faulty disk takes no stripe, so this object needs another set, or copies.
	it, body := c.ledger.add(objectPort, fmt.Sprintf("/objects/served-%x.", l.random.Uint64()), content{}), newBody(l.random, stripeBytes)
	return errorOf(c.ledger.write(it, contentOf(body), func() testcluster.Answer {
		return c.storeOf(objectPort).send(objectPort, l.home.turns()[0], http.MethodPut, it.path, body)
	}))
}

// settle comes after all faults have ended. The store has to become whole, and to keep all its promises.
func (l *life) settle([]string) {
	l.await("the store becomes whole", 2*patience, l.checkWhole)
	defer l.clients.hold()()
	l.await("the store takes a write", patience, func() error {
		return l.home.send(filePort, 0, http.MethodPut, "/probe", make([]byte, 8192)).Want(http.StatusCreated)
	})
	// Nobody can know of flipped bits or bad sectors before they are read. The next fault counts on every copy.
	l.await("a scrub finds no damage", 2*patience, func() error {
		_, err := l.home.tryShell("volume.check -scrub")
		return errors.Join(err, l.checkSectors(), l.checkWhole())
	})
	l.readLedger(true)
	for _, d := range l.home.disks() {
		d.Heal() // a bad sector in free space would add to a later fault
		d.isNew = false
	}
	l.clients.ledger.forgetSomeDeleted()
	if err := l.clients.registers.check(); err != nil {
		l.violate("promises", "%v", err)
	}
	l.await("keys work, or stay revoked", patience, func() error { return l.clients.keys.check(l.home) })
	l.checkSecrets()
	if l.mirror != nil {
		l.awaitEqual()
	}
	l.require("truth", "weed check finds no loss", patience, func() error { return l.checkNothingLost() })
}

// readLedger reads every item, while the clients are held. Each attempt goes through any machine that serves.
func (l *life) readLedger(isFinal bool) {
	left, turns := l.clients.ledger.all(), l.home.turns()
	l.require("promises", "every acknowledged item can be read", *failoverTime, func() (last error) {
		var mu sync.Mutex
		left = failing(left, func(it *item) error {
			mu.Lock()
			turn := turns[l.random.IntN(len(turns))]
			mu.Unlock()
			err := l.clients.verify(it, turn, isFinal)
			if err != nil {
				mu.Lock()
				defer mu.Unlock()
				last = err
			}
			return err
		})
		if last != nil {
			return fmt.Errorf("%d fail, such as %w", len(left), last)
		}
		return nil
	})
}

// failing returns the items for which try fails. It tries them in parallel, because a request for a lost volume may wait.
func failing(items []*item, try func(*item) error) []*item {
	var tries sync.WaitGroup
	failed, slots := make([]*item, len(items)), make(chan struct{}, 32)
	for i, it := range items {
		slots <- struct{}{}
		tries.Go(func() {
			if try(it) != nil {
				failed[i] = it
			}
			<-slots
		})
	}
	tries.Wait()
	return slices.DeleteFunc(failed, func(it *item) bool { return it == nil })
}

// checkSecrets finds a line that a server has dropped. Stored keys and older backups may need it.
func (l *life) checkSecrets() {
	files := l.home.secretFiles()
	want, err := secretLines(files[0])
	l.must(err)
	for _, file := range files[1:] {
		l.await("every disk has all lines of the secret", patience, func() error {
			got, err := secretLines(file)
			if err == nil && slices.ContainsFunc(want, func(line string) bool { return !slices.Contains(got, line) }) {
				err = fmt.Errorf("%s has %d of %d lines", file, len(got), len(want))
			}
			return err
		})
	}
}
