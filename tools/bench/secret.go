package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weed/internal/blob"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/test/testcert"
)

// protected is a store with some protection, and what its requests have cost.
type protected struct {
	name  string
	flags []string
	loads map[string]job
	costs map[string][]float64 // µs of all servers, one a round
}

// The loads, in an order in which blobs are written before they are read.
const (
	assigns    = "assign"
	smallPuts  = "PUT of 1 KiB"
	copiedPuts = "PUT of 1 KiB, 2 copies"
	syncedPuts = "PUT of 1 KiB, 2 copies, synced"
	singlePuts = "PUT of 1 KiB, 2 copies, a token for each"
	usualPuts  = "PUT of 1 KiB, 2 copies, synced, a token for each"
	smallGets  = "GET of 1 KiB"
	largePuts  = "PUT of 1 MiB"
	largeGets  = "GET of 1 MiB"
)

// protection measures what a secret and TLS cost: three stores take turns.
func (b *bench) protection() error {
	file := filepath.Join(b.dir, "cluster.secret")
	cert, err := testcert.Write(b.dir)
	key := secret.New()
	if err = errors.Join(err, secret.Write(file, key)); err != nil {
		return err
	}
	http.DefaultTransport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: cert.Trust}
	open := &protected{name: "open"}
	closed := &protected{name: "with a secret", flags: []string{"-secretFile=" + file, "-whiteList=127.0.0.1"}}
	all := []*protected{open, closed, {name: "with a secret and TLS", flags: append([]string{"-tls.cert=" + cert.CertFile, "-tls.key=" + cert.KeyFile}, closed.flags...)}}
	for _, p := range all {
		if err := p.start(b, trust.New(key, trust.Required)); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	for _, load := range []string{assigns, smallPuts, copiedPuts, syncedPuts, singlePuts, usualPuts, smallGets, largePuts, largeGets} {
		if err := b.measure(load, all); err != nil {
			return err
		}
		for _, p := range all {
			b.note("CPU per "+load+", "+p.name, median(p.costs[load]), "µs")
			if slices.Contains([]string{smallPuts, smallGets, largePuts, largeGets}, load) {
				b.rows.add("CPU per blob: "+load+", in µs", median(p.costs[load]))
			}
		}
	}
	more := func(load string) float64 { return closed.beyond(open, load) }
	b.atMost("a secret adds to an assign and its PUT", more(assigns)+more(smallPuts), 20, "µs")
	for _, load := range []string{usualPuts, syncedPuts, copiedPuts, singlePuts} {
		b.atMost("a secret adds to a "+load, 100*more(load)/median(open.costs[load]), 10, "%")
	}
	b.note("a secret adds to a GET", more(smallGets), "µs")
	return nil
}

// measure adds what a load costs each store in each round.
func (b *bench) measure(load string, stores []*protected) error {
	var jobs []job
	for _, p := range stores {
		jobs = append(jobs, p.loads[load])
	}
	for range b.rounds {
		costs, err := b.costsInTurns(jobs, 16)
		if err != nil {
			return fmt.Errorf("%s: %w", load, err)
		}
		for i, p := range stores {
			p.costs[load] = append(p.costs[load], costs[i])
		}
		if load == largePuts { // more rounds would fill the disk
			break
		}
	}
	return nil
}

// beyond returns how many µs more a load costs than in another store. Only figures of the same round are compared.
func (p *protected) beyond(other *protected, load string) float64 {
	more := slices.Clone(p.costs[load])
	for round := range more {
		more[round] -= other.costs[load][round]
	}
	return median(more)
}

// start runs the store twice: with syncs, which is the default, and without, where protection is the larger share of the cost.
func (p *protected) start(b *bench, signer *trust.Trust) error {
	quick, err := b.startReplicated(b.weed, 2, "never", p.flags...)
	if err != nil {
		return err
	}
	synced, err := b.startReplicated(b.weed, 2, "always", p.flags...)
	if err != nil {
		return err
	}
	p.costs = map[string][]float64{}
	p.loads = map[string]job{assigns: quick.job(quick.master.addr, `wrk.path = "/dir/assign"`)}
	for _, kind := range []struct {
		at                  *replicated
		put, get            string
		copies, count, size int
	}{
		{quick, smallPuts, smallGets, 1, 1001, 1 << 10},
		{quick, copiedPuts, "", 2, 1001, 1 << 10},
		{synced, syncedPuts, "", 2, 1001, 1 << 10},
		{quick, singlePuts, "", 2, 1001, 1 << 10},
		{synced, usualPuts, "", 2, 1001, 1 << 10},
		{quick, largePuts, largeGets, 1, 15, 1 << 20},
	} {
		var fids fidRange
		if err := b.wait(func() (err error) {
			fids, err = (&store{master: kind.at.master}).assignWith(fmt.Sprintf("count=%d&replication=00%d", kind.count, kind.copies-1))
			return err
		}); err != nil {
			return err
		}
		script := putScriptOf(fids, kind.size)
		switch {
		case fids.token == "":
		case kind.put == smallPuts || kind.put == singlePuts || kind.put == usualPuts:
			if script, err = withOwnTokens(script, fids, signer); err != nil {
				return err
			}
		default: // that of the assign, which covers all its blobs
			script += fmt.Sprintf("headers.Authorization = %q\n", fids.token)
		}
		p.loads[kind.put], p.loads[kind.get] = kind.at.job(fids.server, script), kind.at.job(fids.server, getScript(fids))
	}
	return nil
}

// job returns a load for one server, for which all of them count.
func (r *replicated) job(addr, script string) job {
	return job{r.master.scheme + addr, script, append([]*process{r.master}, r.volumes...)}
}

// withOwnTokens makes a putScript send another token with each blob, as a client does that assigns them one by one.
func withOwnTokens(script string, r fidRange, signer *trust.Trust) (string, error) {
	fid, err := blob.ParseFileID(fmt.Sprintf("%s,%08x%s", r.volume, r.first, r.cookie))
	var tokens strings.Builder
	for range r.count {
		fmt.Fprintf(&tokens, "%q,\n", "Bearer "+signer.SignFor("bench", trust.Write, fid, 1, time.Hour))
		fid.Key++
	}
	return script + fmt.Sprintf(`
local tokens, put = {%s}, request
function request()
  headers.Authorization = tokens[((k + 1) * 2 + id) %% #tokens + 1]
  return put()
end
`, &tokens), err
}
