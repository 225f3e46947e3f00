package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/security/secret"
)

// cluster is three machines that keep the metadata as a group.
type cluster struct {
	machines []*machine
	secret   string   // the flag that names it
	flags    []string // further flags of all machines
}

// newCluster chooses directories, addresses and a secret. It starts nothing.
func (b *bench) newCluster() (*cluster, error) {
	dir, err := os.MkdirTemp(b.dir, "cluster-")
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "cluster.secret")
	c := &cluster{secret: "-secretFile=" + file}
	for i := range 3 {
		m, err := newMachine(filepath.Join(dir, fmt.Sprint(i)))
		if err != nil {
			return nil, err
		}
		c.machines = append(c.machines, m)
	}
	return c, secret.Write(file, secret.New())
}

// join starts machines as members of c.
func (b *bench) join(c *cluster, machines ...*machine) error {
	var peers []string
	for _, m := range c.machines {
		peers = append(peers, m.master)
	}
	for _, m := range machines {
		// The white list opens /metrics without a key. S3 requests are still signed.
		flags := append([]string{c.secret, "-peers=" + strings.Join(peers, ","), "-whiteList=127.0.0.1"}, c.flags...)
		if err := b.startMachine(m, flags...); err != nil {
			return err
		}
	}
	return nil
}

// startCluster runs an empty cluster, and waits until all members vote.
func (b *bench) startCluster(flags ...string) (*cluster, error) {
	c, err := b.newCluster()
	if err == nil {
		c.flags = flags
		err = b.join(c, c.machines...)
	}
	if err == nil {
		err = c.waitServing(b)
	}
	if err != nil {
		return nil, err
	}
	return c, b.wait(c.caughtUp)
}

// masters returns a client with the cluster's secret. The caller closes it.
func (c *cluster) masters() (*client.Client, error) {
	trust, err := client.ReadSecret(strings.TrimPrefix(c.secret, "-secretFile="))
	if err != nil {
		return nil, err
	}
	return client.New(client.Config{Masters: []string{c.machines[0].master}, Trust: trust})
}

// waitServing waits until the cluster is as it would be after some time in service. The first blob creates the volumes, so all servers
// must be there before. And a gateway keeps the volumes that it gets first for many writes, so all volumes must be ready before the load.
func (c *cluster) waitServing(b *bench) error {
	masters, err := c.masters()
	if err != nil {
		return err
	}
	defer masters.Close() //nolint:errcheck // it returns nil
	err = b.waitFor(time.Minute, func() error {
		servers, err := masters.ServerList(b.ctx)
		if err == nil && len(servers) < len(c.machines) {
			err = fmt.Errorf("the masters know %d volume servers", len(servers))
		}
		return err
	})
	if err = errors.Join(err, b.waitReady(c.gateways()...)); err != nil {
		return err
	}
	if err := b.wait(func() error { return newS3Client(c.machines[0].gateway, 1).put("blob", make([]byte, 64<<10)) }); err != nil {
		return err
	}
	return b.waitFor(time.Minute, func() error {
		volumes, err := masters.VolumeList(b.ctx)
		for _, v := range volumes {
			if !v.Writable && !v.Sealed {
				err = fmt.Errorf("volume %d is not writable: %s", v.ID, v.Reason)
			}
		}
		return err
	})
}

func (c *cluster) gateways() (all []*gateway) {
	for _, m := range c.machines {
		all = append(all, m.gateway)
	}
	return all
}

// metric returns one series of the master's /metrics; 0 if the series is missing.
func (m *machine) metric(series string) (float64, error) { return metricAt(m.master, series) }

func metricAt(addr, series string) (float64, error) {
	resp, err := http.Get("http://" + addr + "/metrics") //nolint:noctx // loopback
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("metrics of %s: %s: %s", addr, resp.Status, text)
	}
	return figure(text, `(?m)^`+regexp.QuoteMeta(series)+` (\S+)`), err
}

// leader returns the index of the machine that leads the metadata group.
func (c *cluster) leader() (int, error) {
	for i, m := range c.machines {
		if leads, err := m.metric("weed_metadata_leader"); err != nil || leads == 1 {
			return i, err
		}
	}
	return 0, errors.New("the metadata group has no leader")
}

// caughtUp returns an error unless every member votes and has applied the leader's commits.
func (c *cluster) caughtUp() error {
	i, err := c.leader()
	if err != nil {
		return err
	}
	leader := c.machines[i]
	want, err := leader.metric("weed_metadata_commits")
	for _, m := range c.machines {
		has, err1 := m.metric("weed_metadata_commits")
		votes, err2 := leader.metric(fmt.Sprintf("weed_metadata_member_votes{member=%q}", m.master))
		if err = errors.Join(err, err1, err2); err == nil && (has < max(want, 1) || votes == 0) {
			err = fmt.Errorf("%s has %.0f of %.0f commits and %.0f votes", m.master, has, want, votes)
		}
	}
	return err
}

// s3Requests are PUTs of new objects, or GETs of the objects of the random read.
type s3Requests struct {
	method, prefix string
	size           int
}

// putsPerSecond is more than a load reaches. Signing more links than needed would take longer than the load.
const putsPerSecond = 20_000

// spreadLoad shares 16 connections among the gateways. It returns the microseconds of processor time per request that all servers spend together,
// and the requests per second.
func (b *bench) spreadLoad(r s3Requests, gateways, servers []*gateway) (cost, perSec float64, err error) {
	scripts := make([]string, len(gateways))
	for i, g := range gateways {
		prefix, count := r.prefix, s3Reads
		if r.method == http.MethodPut {
			prefix, count = fmt.Sprint(prefix, i, "/"), int(putsPerSecond*b.duration.Seconds())/len(gateways)
		}
		if scripts[i], err = b.linkScript(g, r.method, prefix, count, r.size); err != nil {
			return 0, 0, err
		}
	}
	var all job
	for _, g := range servers {
		all.servers = append(all.servers, g.process)
	}
	before, err := all.cpu()
	var runs []*wrkRun
	for i, g := range gateways {
		run, bad := b.startWrk(g.addr, scripts[i], (16+i)/len(gateways), b.duration)
		if err = errors.Join(err, bad); bad == nil {
			runs = append(runs, run)
		}
	}
	var requests float64
	for _, run := range runs {
		l, bad := run.wait()
		if bad == nil && l.failed > 0 {
			bad = requestsFailed(l)
		}
		requests, perSec, err = requests+l.requests, perSec+l.perSec, errors.Join(err, bad)
	}
	after, bad := all.cpu()
	return float64((after - before).Microseconds()) / requests, perSec, errors.Join(err, bad)
}

// cpuOfCluster compares the processor time of three machines with one machine, in turns.
func (b *bench) cpuOfCluster() error {
	g, err := b.startS3(filepath.Join(b.dir, "alone"), beyondBudget)
	if err != nil {
		return err
	}
	c, err := b.startCluster(beyondBudget)
	if err != nil {
		return err
	}
	one, three := []*gateway{g}, c.gateways()
	if err := errors.Join(newS3Client(g, 64).fill("read/", s3Reads), newS3Client(three[0], 64).fill("read/", s3Reads)); err != nil {
		return err
	}
	for _, kind := range []struct {
		what string
		goal float64
		s3Requests
	}{
		{"PUT over all three", 3.5, s3Requests{http.MethodPut, "put/", 1024}},
		{"GET through a follower", 2.5, s3Requests{http.MethodGet, "read/", 0}},
	} {
		var alone, together, ratios, ratesAlone, ratesTogether []float64
		for round := range b.rounds {
			r, through := kind.s3Requests, three
			leader, err := c.leader()
			if err != nil {
				return err
			}
			if r.method == http.MethodPut {
				r.prefix += fmt.Sprint(round, "/")
			} else {
				through = slices.Delete(slices.Clone(three), leader, leader+1)[:1]
			}
			costOfOne, rateOfOne, err1 := b.spreadLoad(r, one, one)
			costOfThree, rateOfThree, err2 := b.spreadLoad(r, through, three)
			leaderAfter, err3 := c.leader()
			if err := errors.Join(err1, err2, err3); err != nil {
				return fmt.Errorf("%s: %w", kind.what, err)
			}
			if leaderAfter != leader {
				return fmt.Errorf("%s: the leader changed during the load", kind.what)
			}
			alone, together, ratios = append(alone, costOfOne), append(together, costOfThree), append(ratios, costOfThree/costOfOne)
			ratesAlone, ratesTogether = append(ratesAlone, rateOfOne), append(ratesTogether, rateOfThree)
		}
		for _, f := range [][2][]float64{{alone, ratesAlone}, {together, ratesTogether}} {
			b.rows.add("CPU of all servers per "+kind.method+" of 1 KiB, in µs", median(f[0]))
			b.rows.add(kind.method+"s of 1 KiB per second", median(f[1]))
		}
		b.note("CPU of one server per 1 KiB "+kind.method+", 16 connections", median(alone), "µs")
		b.note("CPU of three servers per 1 KiB "+kind.what, median(together), "µs")
		b.atMost("three against one", median(ratios), kind.goal, "x")
	}
	return nil
}
