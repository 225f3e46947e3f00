//go:build integration

package testcluster_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/task/pause"
	"weed/internal/test/testcluster"
)

// siteWire is the way to a site. It passes connections to any of the site's gateways, and can be cut.
type siteWire struct {
	net.Listener
	mu    sync.Mutex
	cut   bool
	conns []net.Conn
}

func newSiteWire(t *testing.T, to *machines) *siteWire {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &siteWire{Listener: ln}
	t.Cleanup(func() { _ = ln.Close(); w.setCut(true) })
	go func() {
		for i := 0; ; i++ {
			in, err := ln.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", to.all[i%len(to.all)].s3)
			w.mu.Lock()
			if err != nil || w.cut {
				_ = in.Close()
			}
			if err == nil {
				w.conns = append(w.conns, in, out)
				go func() { _, _ = io.Copy(out, in); _ = out.Close() }()
				go func() { _, _ = io.Copy(in, out); _ = in.Close() }()
			}
			w.mu.Unlock()
		}
	}()
	return w
}

func (w *siteWire) setCut(cut bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.conns {
		_ = c.Close()
	}
	w.cut, w.conns = cut, nil
}

// TestSitesChaos has clients write at both sites, while machines are killed, the link is cut, and the home moves. Every acknowledged object
// must end at both sites, or be set aside as unsent. The long run has three machines at each site.
func TestSitesChaos(t *testing.T) {
	rounds(t, func(t *testing.T, seed uint64) {
		random, size, turns := rand.New(rand.NewPCG(seed, 0)), 1, 1
		if *chaosMinutes > 0 {
			size, turns = 3, 3
		}
		var sites [2]*machines
		var wires [2]*siteWire
		for i := range sites {
			c := newMachines(t, size, func() testcluster.Place { return testcluster.FreePlace(t) })
			for _, m := range c.all {
				if size == 1 {
					c.alone(m, "-secretFile="+c.secret, "-s3.config="+c.identities)
				} else {
					c.join(m)
				}
			}
			sites[i], wires[i] = c, newSiteWire(t, c)
		}
		order := func(site int, command, want string) string {
			return sites[site].awaitShell(sites[site].all[0], command, want)
		}
		key := filepath.Join(t.TempDir(), "b.key")
		order(1, fmt.Sprintf("site.key -all -endpoint=http://%s -o=%s a", wires[0].Addr(), key), "Issued")
		order(0, fmt.Sprintf("site.add -endpoint=http://%s -credentials=%s b", wires[1].Addr(), key), "Linked")
		sites[0].putObjects(sites[0].all[0].s3, "/bkt")
		order(0, "site.mirror -to=b bkt", "is mirrored")
		order(0, "site.status", "following")

		var mu sync.Mutex
		var acknowledged []string
		var written [2]atomic.Int64
		var clients sync.WaitGroup
		writing, stop := context.WithCancel(t.Context())
		defer clients.Wait()
		defer stop()
		content := func(key string) string { return strings.Repeat(key, 1+len(key)%2*3000) }
		for site, c := range sites {
			clients.Go(func() {
				for n := 0; writing.Err() == nil; n++ {
					key, at := fmt.Sprintf("/bkt/%d-%d", site, n), c.all[n%size].s3
					if s3Do(at, http.MethodPut, key, content(key)).Status == http.StatusOK {
						s3Do(at, []string{http.MethodPut, http.MethodDelete}[n%2], "/bkt/hot", key)
						mu.Lock()
						acknowledged = append(acknowledged, key)
						mu.Unlock()
						written[site].Add(1)
					}
					pause.For(writing, 20*time.Millisecond) // which spares the other tests
				}
			})
		}
		awaitWrites := func(site int) {
			before := written[site].Load()
			testcluster.WaitFor(t, "the home takes writes", func() error {
				if written[site].Load() < before+10 {
					return errors.New("too few")
				}
				return nil
			})
		}
		kill := func(site int) {
			m := sites[site].all[random.IntN(size)]
			m.Kill()
			m.Restart()
		}
		for home := 0; turns > 0; turns-- {
			awaitWrites(home)
			kill(random.IntN(2))
			awaitWrites(home)
			order(1-home, "site.promote bkt", "home of bkt")
			home = 1 - home
			awaitWrites(home)
			wires[0].setCut(true)
			wires[1].setCut(true)
			awaitWrites(home)
			order(1-home, "site.promote -force -yes bkt", "home of bkt")
			home = 1 - home
			awaitWrites(home)
			wires[0].setCut(false)
			wires[1].setCut(false)
			order(1-home, "site.status", "never sent")
		}
		stop()
		clients.Wait()
		order(0, "site.verify -deep", " 0 on their way")
		unsent := order(0, "site.aside -unsent bkt", "") + order(1, "site.aside -unsent bkt", "")
		for _, key := range acknowledged {
			for site, c := range sites {
				testcluster.WaitFor(t, fmt.Sprint("site ", site, " has ", key), func() error {
					a := s3Do(c.all[0].s3, http.MethodGet, key, "")
					if string(a.Body) == content(key) || a.Status == http.StatusNotFound && strings.Contains(unsent, " "+key[len("/bkt/"):]+"\n") {
						return nil
					}
					return fmt.Errorf("%d: %.100s", a.Status, a.Body)
				})
			}
		}
	})
}
