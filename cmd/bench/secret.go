package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"

	"weed/internal/secret"
	"weed/internal/testcert"
)

// protected is a store with some protection, and what its requests have cost.
type protected struct {
	name  string
	flags []string
	store *replicated
	loads map[string]job
	costs map[string][]float64 // µs of all servers, one a round
}

// job is a load for wrk.
type job struct{ addr, script string }

// The loads, in an order in which blobs are written before they are read.
const (
	assigns    = "assign"
	smallPuts  = "PUT of 1 KiB"
	copiedPuts = "PUT of 1 KiB, 2 copies"
	smallGets  = "GET of 1 KiB"
	largePuts  = "PUT of 1 MiB"
	largeGets  = "GET of 1 MiB"
)

// protection measures what a secret and TLS cost: three stores take turns.
func (b *bench) protection() error {
	file := filepath.Join(b.dir, "cluster.secret")
	cert, err := testcert.Write(b.dir)
	if err = errors.Join(err, secret.Write(file, secret.New())); err != nil {
		return err
	}
	http.DefaultTransport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: cert.Trust}
	open := &protected{name: "open"}
	closed := &protected{name: "with a secret", flags: []string{"-secretFile=" + file, "-whiteList=127.0.0.1"}}
	all := []*protected{open, closed, {name: "with a secret and TLS", flags: append([]string{"-tls.cert=" + cert.CertFile, "-tls.key=" + cert.KeyFile}, closed.flags...)}}
	for _, p := range all {
		if err := p.start(b); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	for _, load := range []string{assigns, smallPuts, copiedPuts, smallGets, largePuts, largeGets} {
		for range b.rounds {
			for _, p := range all {
				cost, err := b.cost(p.loads[load].addr, p.loads[load].script, 16, append([]*process{p.store.master}, p.store.volumes...)...)
				if err != nil {
					return fmt.Errorf("%s, %s: %w", load, p.name, err)
				}
				p.costs[load] = append(p.costs[load], sum(cost))
			}
			if load == largePuts { // more rounds would fill the disk
				break
			}
		}
		for _, p := range all {
			b.note("CPU per "+load+", "+p.name, median(p.costs[load]), "µs")
		}
	}
	more := func(load string) float64 { return median(closed.costs[load]) - median(open.costs[load]) }
	b.atMost("a secret adds to an assign and its PUT", more(assigns)+more(smallPuts), 20, "µs")
	b.atMost("a secret adds to a PUT with 2 copies", 100*more(copiedPuts)/median(open.costs[copiedPuts]), 10, "%")
	b.note("a secret adds to a GET", more(smallGets), "µs")
	return nil
}

func (p *protected) start(b *bench) (err error) {
	if p.store, err = b.startReplicated(b.weed, 2, "never", p.flags...); err != nil {
		return err
	}
	scheme := p.store.master.scheme
	p.costs = map[string][]float64{}
	p.loads = map[string]job{assigns: {scheme + p.store.master.addr, `wrk.path = "/dir/assign"`}}
	for _, kind := range []struct {
		put, get            string
		copies, count, size int
	}{{smallPuts, smallGets, 1, 1001, 1 << 10}, {copiedPuts, "", 2, 1001, 1 << 10}, {largePuts, largeGets, 1, 15, 1 << 20}} {
		var fids fidRange
		if err := b.wait(func() (err error) {
			fids, err = (&store{master: p.store.master}).assignWith(fmt.Sprintf("count=%d&replication=00%d", kind.count, kind.copies-1))
			return err
		}); err != nil {
			return err
		}
		script := putScriptOf(fids, kind.size)
		if fids.token != "" { // the same for all puts: servers check it anew each time
			script += fmt.Sprintf("headers.Authorization = %q\n", fids.token)
		}
		p.loads[kind.put], p.loads[kind.get] = job{scheme + fids.server, script}, job{scheme + fids.server, getScript(fids)}
	}
	return nil
}
