package main

import (
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"weed/s3/request"
	"weed/s3/signature"
)

const (
	s3Bucket   = "bench"
	s3Links    = 100_000 // of PUTs in one round: more than a round uses
	s3Reads    = 10_000  // objects of the random read
	readyBytes = 100     // of the object "ready", which fillBucket multiplies
)

// s3Key signs for all gateways. Garage accepts only keys of this form.
var s3Key = signature.Signer{AccessKey: "GK" + strings.Repeat("be", 12), Secret: strings.Repeat("be", 32), Region: "us-east-1"}

// gateway is a server for S3 clients, with a bucket in it.
type gateway struct {
	*process
	name, dir string
	roots     *x509.CertPool // of its certificate, if it has one
}

// startS3 runs a whole store in one process, as `weed server -s3` is. It syncs each write.
func (b *bench) startS3(dir string, flags ...string) (*gateway, error) {
	m, err := newMachine(dir)
	if err == nil {
		err = b.startMachine(m, flags...)
	}
	if err != nil {
		return nil, err
	}
	return m.gateway, b.waitReady(m.gateway)
}

// machine is a `weed server -s3`. It keeps its addresses when it is started again.
type machine struct {
	*gateway
	s3, master, volume string
}

func newMachine(dir string) (*machine, error) {
	s3, err1 := freeAddr()
	master, err2 := freeAddr()
	volume, err3 := freeAddr()
	return &machine{gateway: &gateway{name: "the S3 server", dir: dir}, s3: s3, master: master, volume: volume}, errors.Join(err1, err2, err3)
}

// startMachine waits only for the master's port, because the gateway of a cluster needs the other machines.
func (b *bench) startMachine(m *machine, flags ...string) (err error) {
	m.process, err = b.start(m.master, "env", append([]string{"AWS_ACCESS_KEY_ID=" + s3Key.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s3Key.Secret,
		b.weed, "server", "-dir=" + m.dir, "-s3", "-s3.buckets=" + s3Bucket, "-volume.max=100",
		"-s3.port=" + port(m.s3), "-master.port=" + port(m.master), "-volume.port=" + port(m.volume)}, flags...)...)
	if err == nil {
		m.addr = m.s3
	}
	return err
}

// waitReady waits until each gateway has stored the object "ready".
func (b *bench) waitReady(gateways ...*gateway) error {
	for _, g := range gateways {
		if err := b.waitFor(time.Minute, func() error { return newS3Client(g, 1).put("ready", make([]byte, readyBytes)) }); err != nil {
			return err
		}
	}
	return nil
}

// startPeers runs Versity's gateway over plain files, which syncs nothing, twice. By default it closes each connection after one
// request. With --keep-alive it is quicker. Without its binary there are no peers.
func (b *bench) startPeers() (peers []*gateway, err error) {
	binary, err := exec.LookPath(b.versitygw)
	if errors.Is(err, exec.ErrNotFound) {
		fmt.Println("  versitygw is not installed: the comparison with it is left out (go install github.com/versity/versitygw/cmd/versitygw@v1.8.0)")
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for _, flags := range [][]string{nil, {"--keep-alive"}} {
		g, err := b.startPeer(binary, flags)
		if err != nil {
			return nil, err
		}
		peers = append(peers, g)
	}
	return peers, nil
}

func (b *bench) startPeer(binary string, flags []string) (*gateway, error) {
	addr, err := freeAddr()
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(b.dir, "versitygw-"+port(addr))
	if err := os.MkdirAll(filepath.Join(dir, s3Bucket), 0o700); err != nil {
		return nil, err
	}
	common := []string{"--port=" + addr, "--access=" + s3Key.AccessKey, "--secret=" + s3Key.Secret, "--region=" + s3Key.Region, "--quiet", "posix", dir}
	p, err := b.start(addr, binary, append(flags, common...)...)
	if err != nil {
		return nil, err
	}
	g := &gateway{process: p, name: strings.Join(append([]string{"versitygw"}, flags...), " "), dir: dir}
	return g, b.waitReady(g)
}

// s3Gateway measures a gateway for S3 clients, and in turns the one over plain files.
func (b *bench) s3Gateway() error {
	g, err := b.startS3(filepath.Join(b.dir, "s3"))
	if err != nil {
		return err
	}
	peers, err := b.startPeers()
	if err != nil {
		return err
	}
	if err := b.s3Small(g, peers); err != nil {
		return err
	}
	var quickest *gateway
	if len(peers) > 0 {
		quickest = peers[len(peers)-1]
	}
	if err := b.s3Large(g, quickest); err != nil {
		return err
	}
	b.stopAll()
	if g, err = b.startS3(filepath.Join(b.dir, "s3-many")); err != nil {
		return err
	}
	if err := b.s3Together(g); err != nil {
		return err
	}
	return b.s3Pages(g)
}

// s3Figures are those of one gateway, a value a round.
type s3Figures struct{ putCPU, putRate, getCPU, getRate []float64 }

// s3Small measures objects of 1 KiB by presigned links.
func (b *bench) s3Small(g *gateway, peers []*gateway) error {
	contestants := append([]*gateway{g}, peers...)
	figures, gets := make([]s3Figures, len(contestants)), make([]string, len(contestants))
	for i, at := range contestants {
		err := newS3Client(at, 64).fill("read/", s3Reads)
		if err == nil {
			gets[i], err = b.linkScript(at, "GET", "read/", s3Reads, 0)
		}
		if err != nil {
			return err
		}
	}
	for round := range b.rounds {
		for i, at := range contestants {
			put, err := b.linkScript(at, "PUT", fmt.Sprintf("put%d/", round), s3Links, 1024)
			if err != nil {
				return err
			}
			f := &figures[i]
			if err := b.s3Load(at, put, &f.putCPU, &f.putRate); err != nil {
				return fmt.Errorf("PUT: %w", err)
			}
			if err := b.s3Load(at, gets[i], &f.getCPU, &f.getRate); err != nil {
				return fmt.Errorf("GET: %w", err)
			}
		}
	}
	for i, at := range contestants {
		ours, f := &figures[0], &figures[i]
		b.note("CPU of "+at.name+" per 1 KiB PUT, 16 connections", median(f.putCPU), "µs")
		b.note("its rate of PUTs", median(f.putRate), "/s")
		b.note("its CPU per 1 KiB GET", median(f.getCPU), "µs")
		b.note("its rate of GETs", median(f.getRate), "/s")
		if at != g {
			b.atMost("CPU per durable PUT against it, which syncs none", median(ours.putCPU)/median(f.putCPU), 0.35, "x")
			b.ratio("rate of PUTs against it", median(ours.putRate)/median(f.putRate), 3)
			b.atMost("CPU per GET against it", median(ours.getCPU)/median(f.getCPU), 0.3, "x")
		}
	}
	return nil
}

func (b *bench) s3Load(g *gateway, script string, cpu, rate *[]float64) error {
	cost, perSec, err := b.costAndRate(g.addr, script, 16, g.process)
	if err == nil {
		*cpu, *rate = append(*cpu, cost[0]), append(*rate, perSec)
	}
	return err
}

// linkScript sends requests with bodies of size bytes for count objects by presigned links, each thread those of its own.
// They are signed beforehand, since wrk can't. Each body begins with its link's signature, because Garage stores equal blocks only once.
func (b *bench) linkScript(g *gateway, method, prefix string, count, size int) (string, error) {
	return b.keyScript(g, method, count, size, func(i int) string { return fmt.Sprintf("%s%08d", prefix, i) })
}

// keyScript is linkScript for any keys.
func (b *bench) keyScript(g *gateway, method string, count, size int, key func(i int) string) (string, error) {
	var links strings.Builder
	now := time.Now()
	for i := range count {
		h := request.Head{Method: method, Host: g.addr, Path: "/" + s3Bucket + "/" + key(i)}
		if err := s3Key.Presign(&h, time.Hour, now); err != nil {
			return "", err
		}
		fmt.Fprintf(&links, "%s?%s\n", h.Path, h.Query)
	}
	name := filepath.Join(b.dir, "links-"+method+port(g.addr))
	if err := os.WriteFile(name, []byte(links.String()), 0o600); err != nil {
		return "", err
	}
	return threads + fmt.Sprintf(`
local requests = {}
local body = string.rep("\1\2\3\4", %d)
local rest = body:sub(65)
function init()
  local n = 0
  local headers = " HTTP/1.1\r\nHost: %s\r\nContent-Length: " .. #body .. "\r\n\r\n"
  for link in io.lines(%q) do
    n = n + 1
    if n %% 2 == id then requests[#requests + 1] = "%s " .. link .. headers .. link:match("Signature=(%%x+)"):sub(1, #body - #rest) end
  end
end
function request()
  k = k %% #requests + 1
  return requests[k] .. rest
end
`, size/4, g.addr, name, method), nil
}
