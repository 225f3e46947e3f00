package main

import (
	"errors"
	"fmt"
	"os"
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
	m.process, err = b.start(m.master, "env", append(b.machineCommand(m), flags...)...)
	if err == nil {
		m.addr = m.s3
	}
	return err
}

// machineCommand returns the arguments of env that run a machine.
func (b *bench) machineCommand(m *machine) []string {
	return []string{"AWS_ACCESS_KEY_ID=" + s3Key.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s3Key.Secret,
		b.weed, "server", "-dir=" + m.dir, "-s3", "-s3.buckets=" + s3Bucket, "-volume.max=100",
		"-s3.port=" + port(m.s3), "-master.port=" + port(m.master), "-volume.port=" + port(m.volume)}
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
