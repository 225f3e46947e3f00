package sweep

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/client"
	"weed/cmd"
	"weed/internal/cluster/problems"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/task/pause"
	"weed/internal/test/freeport"
	"weed/internal/wire"
)

const (
	secretKey = "the-secret-key-of-the-sweep"
	patience  = time.Minute
	// asWeed is the variable that turns the test binary into weed.
	asWeed     = "SWEEP_AS_WEED"
	lookupText = "the sweep has given the server a host name: add its parameter to namesAddress"
)

// runWeed is weed's main, in a process that can't look up a host, and that ends with the test.
func runWeed() int {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		fmt.Fprintln(os.Stderr, lookupText)
		return nil, errors.ErrUnsupported
	}}
	go func() {
		io.Copy(io.Discard, os.Stdin)
		os.Exit(1)
	}()
	return cmd.Execute(os.Args[1:], os.Stdout, os.Stderr)
}

// A store is a closed `weed server` in a process of its own, whose memory and log are the server's alone.
type store struct {
	t       *testing.T
	dir     string
	hasData bool
	trust   *trust.Trust
	words   map[string]string // what the words in braces stand for
	saved   map[string]string // the words of a new store
	serial  int
	starts  int

	process     *exec.Cmd
	log         *os.File
	peakBytes   int64
	masters     *client.Client
	connections map[connectionKey]connection
	logins      map[caller]login
}

func newStore(t *testing.T, hasData bool) *store {
	stub := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(stub.Close)
	dir, err := os.MkdirTemp("", "sweep") // t.TempDir is too long for a socket
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	s := &store{t: t, dir: dir, hasData: hasData, trust: trust.New(secret.New(), trust.Required), words: maps.Clone(wordsWithoutData)}
	s.words["dir"], s.words["stub"] = dir, stub.Listener.Addr().String()
	for _, d := range []door{master, volume, filer, gateway, website} {
		s.words[string(d)] = freeport.Addr(t)
	}
	must(t, secret.Write(filepath.Join(dir, "secret"), s.trust.Secret()))
	must(t, os.Mkdir(filepath.Join(dir, "work"), 0o700))
	t.Cleanup(func() { s.stop(os.Kill) })
	s.start()
	s.fill()
	s.stop(syscall.SIGTERM)
	must(t, os.Rename(filepath.Join(dir, "data"), filepath.Join(dir, "saved")))
	s.saved = s.words
	s.renew()
	return s
}

// renew replaces the store with a copy of its first state.
func (s *store) renew() {
	s.stop(os.Kill)
	data := filepath.Join(s.dir, "data")
	must(s.t, errors.Join(os.RemoveAll(data), os.Remove(filepath.Join(s.dir, "work", "audit"))))
	must(s.t, os.Mkdir(data, 0o700))
	must(s.t, os.CopyFS(data, os.DirFS(filepath.Join(s.dir, "saved"))))
	s.words = maps.Clone(s.saved)
	s.start()
	s.await(s.checkIntact)
	s.await(s.checkStatus)
	s.growth()
}

func (s *store) start() {
	self, err := os.Executable()
	must(s.t, err)
	p := exec.Command(self, "server", "-filer", "-s3", "-dir=../data", "-secretFile=../secret", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3.ip.bind=127.0.0.1",
		"-pulseSeconds=1", "-volume.fsync=never", "-volume.max=100", "-volume.minFreeSpacePercent=0", "-master.volumeSizeLimitMB=1000",
		"-trustedProxies=127.0.0.1", "-auditLog=audit")
	for d, flag := range map[door]string{master: "master", volume: "volume", filer: "filer", gateway: "s3", website: "s3.website"} {
		_, port, _ := net.SplitHostPort(s.words[string(d)])
		p.Args = append(p.Args, "-"+flag+".port="+port)
	}
	// No proxy, key or directory of the user reaches the server. With GOGC it keeps no spare heap, in which a body could hide.
	p.Dir, p.Env = filepath.Join(s.dir, "work"), []string{asWeed + "=1", "GOGC=150", "GOMAXPROCS=1", "HOME=" + s.dir, "TMPDIR=" + s.dir, "WEED_RUNTIME_DIR=" + s.dir}
	log, err := os.Create(filepath.Join(s.dir, "log"))
	must(s.t, err)
	defer log.Close()
	p.Stdout, p.Stderr = log, log
	s.log, err = os.Open(log.Name())
	must(s.t, err)
	s.masters, err = client.New(client.Config{Masters: []string{s.words["master"]}, Trust: s.trust})
	must(s.t, err)
	_, err = p.StdinPipe()
	must(s.t, errors.Join(err, p.Start()))
	s.process, s.connections, s.logins = p, map[connectionKey]connection{}, map[caller]login{}
	s.starts++
	for _, d := range []door{master, volume, filer, gateway} {
		s.await(func() error { return s.call(d, stranger, "GET /readyz", "").failure() })
	}
	s.await(func() error { // the console finds them through the master
		o, err := s.masters.Overview(s.t.Context())
		if err == nil && (len(o.Running(wire.RoleFiler)) == 0 || len(o.Running(wire.RoleGateway)) == 0) {
			err = errors.New("the master does not know the filer and the gateway")
		}
		return err
	})
}

func (s *store) stop(signal os.Signal) {
	if s.process == nil {
		return
	}
	for _, c := range s.connections {
		c.Close()
	}
	s.masters.Close()
	s.process.Process.Signal(signal)
	s.process.Wait()
	s.log.Close()
	s.process = nil
}

func (s *store) await(condition func() error) {
	s.t.Helper()
	if err := poll(patience, condition); err != nil {
		log, _ := io.ReadAll(s.log)
		s.t.Fatalf("%v\n%s", err, log)
	}
}

func poll(within time.Duration, condition func() error) error {
	for began := time.Now(); ; pause.For(context.Background(), 5*time.Millisecond+time.Since(began)/10) {
		if err := condition(); err == nil || time.Since(began) > within {
			return err
		}
	}
}

func (s *store) expand(text string) string {
	if !strings.Contains(text, "{") {
		return text
	}
	s.serial++
	s.words["serial"] = strconv.Itoa(s.serial)
	return braces.ReplaceAllStringFunc(text, func(word string) string { return s.words[word[1:len(word)-1]] })
}

var alarm = regexp.MustCompile(`(?s)(panic|fatal error:|runtime error|store is damaged|` + lookupText + `).*`)

// alarms returns what must never be in the log, from the lines that are new.
func (s *store) alarms() string {
	lines, _ := io.ReadAll(s.log)
	return string(alarm.Find(lines))
}

// growth returns by how many bytes the peak of the resident memory has risen since the last call. Only Linux tells.
func (s *store) growth() int64 {
	dir := fmt.Sprintf("/proc/%d/", s.process.Process.Pid)
	status, _ := os.ReadFile(dir + "status")
	field := func(name string) (kb int64) {
		_, rest, _ := strings.Cut(string(status), name)
		fmt.Sscan(rest, &kb)
		return kb << 10
	}
	before := s.peakBytes
	if s.peakBytes = field("VmHWM:"); s.peakBytes > field("VmRSS:")+1<<20 && os.WriteFile(dir+"clear_refs", []byte("5"), 0) == nil {
		s.peakBytes = field("VmRSS:") // an old peak would hide the next one
	}
	return field("VmHWM:") - before
}

// checkStatus returns the first problem that `weed status` would show.
func (s *store) checkStatus() error {
	masters, err := s.masters.ClusterStatus(s.t.Context())
	if err != nil {
		return err
	}
	o, err := s.masters.Overview(s.t.Context())
	if err != nil {
		return err
	}
	for _, p := range problems.Of(&masters, &o, time.Now()) {
		// The space and the wear of the machine's disk are not the sweep's doing.
		if p.Kind != problems.DiskFills && p.Kind != problems.MetadataSpaceLow && p.Kind != problems.DiskWorn {
			return fmt.Errorf("status has the problem %s: %s", p.Kind, p.What)
		}
	}
	return nil
}
