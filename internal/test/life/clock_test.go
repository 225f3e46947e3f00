//go:build integration && linux

package life

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"

	"weed/internal/cluster/problems"
	"weed/internal/test/testcluster"
)

// bootWithWrongClock lets machines run in another year for a while. The first argument is 1970 or ahead.
func (l *life) bootWithWrongClock(args []string) {
	shift, names := map[string]time.Duration{"1970": time.Until(time.Unix(0, 0)), "ahead": 10 * 365 * 24 * time.Hour}[args[0]], args[1:]
	boot := func(program []string) {
		l.cutPower(names)
		for _, name := range names {
			l.home.startAs(l.machine(name), program...)
		}
		l.serve(nil)
	}
	l.addMortal()
	boot(testcluster.WrongClock(l.t, shift))
	l.require("truth", "weed status names the wrong clock", patience, func() error {
		now, err := l.home.status()
		if slices.ContainsFunc(now.Problems, func(p problem) bool { return p.Kind == problems.ClockJumped || p.Kind == problems.ClockWrong }) {
			return nil
		}
		return cmp.Or(err, fmt.Errorf("it says %v", now.Problems))
	})
	l.addMortal()
	boot([]string{l.binary})
	l.deleteExpiring()
}

// addMortal gives the ledger a file that has a year to live.
func (l *life) addMortal() {
	c, body := l.clients, newBody(l.random, 20_000)
	it := c.ledger.add(filePort, fmt.Sprintf("/objects/mortal-%x.", l.random.Uint64()), content{})
	l.await("the store takes a file with a time to live", patience, func() error {
		return errorOf(c.ledger.write(it, contentOf(body), func() testcluster.Answer {
			return c.storeOf(filePort).send(filePort, 0, http.MethodPut, it.path+"?ttl=1y", body)
		}))
	})
}

// deleteExpiring does the work of the lifecycle rules, because an object that is dated in the future expires late.
func (l *life) deleteExpiring() {
	c := l.clients
	defer c.hold()()
	for _, it := range c.ledger.all() {
		if it.expires {
			l.await("an object is deleted", patience, func() error { return errorOf(c.storeOf(it.port).send(it.port, 0, http.MethodDelete, it.path, nil)) })
		}
	}
}
