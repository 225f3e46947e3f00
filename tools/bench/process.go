package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"weed/internal/test/freeport"
)

// process is a server under measurement.
type process struct {
	cmd    *exec.Cmd
	addr   string // host:port
	scheme string // with its ://
	log    string
	done   chan struct{}
}

// start runs a server and waits until it accepts connections at addr.
func (b *bench) start(addr, name string, args ...string) (*process, error) {
	p := &process{cmd: exec.CommandContext(b.ctx, name, args...), addr: addr, done: make(chan struct{})}
	if p.scheme = "http://"; strings.Contains(strings.Join(args, " "), " -tls.cert=") {
		p.scheme = "https://"
	}
	p.log = filepath.Join(b.dir, fmt.Sprintf("log-%d", len(b.children)))
	out, err := os.Create(p.log)
	if err != nil {
		return nil, err
	}
	defer out.Close() //nolint:errcheck // the child has its own descriptor
	p.cmd.Stdout, p.cmd.Stderr = out, out
	p.cmd.Cancel = func() error { return p.cmd.Process.Signal(syscall.SIGTERM) }
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	b.children = append(b.children, p)
	go func() {
		defer close(p.done)
		_ = p.cmd.Wait() // its end is what counts
	}()
	return p, b.waitFor(time.Minute, func() error {
		if err := p.ended(); err != nil {
			return err
		}
		c, err := net.Dial("tcp", addr)
		if err == nil {
			err = c.Close()
		}
		return err
	})
}

// ended returns a permanent error with the log of a process that has ended, and otherwise nil.
func (p *process) ended() error {
	select {
	case <-p.done:
		text, _ := os.ReadFile(p.log)
		return permanent{fmt.Errorf("%s ended: %s", p.cmd.Args[0], text)}
	default:
		return nil
	}
}

// kill ends a process as a crash does, and waits for it.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have ended by itself
	<-p.done
}

// cpuOfEndedChildren returns the user and system time of all programs that the bench has run to their end.
func cpuOfEndedChildren() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_CHILDREN, &used) // the arguments are valid
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// stop ends a process and waits for it.
func (p *process) stop() {
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // it may have ended by itself
	<-p.done
}

func (b *bench) stopAll() {
	for i := len(b.children) - 1; i >= 0; i-- {
		b.children[i].stop()
	}
	b.children = nil
}

// permanent is an error that waiting can't mend.
type permanent struct{ error }

// wait repeats try until it succeeds, for ten seconds.
func (b *bench) wait(try func() error) error { return b.waitFor(10*time.Second, try) }

func (b *bench) waitFor(limit time.Duration, try func() error) error {
	deadline := time.Now().Add(limit)
	for {
		err := try()
		var p permanent
		if err == nil || errors.As(err, &p) || time.Now().After(deadline) {
			return err
		}
		select {
		case <-b.ctx.Done():
			return b.ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// cpu returns the user and system time that a process, all its threads together, has used.
func (p *process) cpu() (time.Duration, error) { return cpuOf(p.cmd.Process.Pid) }

func cpuOf(pid int) (time.Duration, error) {
	var t unix.Timespec
	// The clock of another process, as clock_getcpuclockid(3) makes it. /proc/PID/stat counts in steps of 10 ms.
	err := unix.ClockGettime(int32(^pid<<3|2), &t)
	return time.Duration(t.Nano()), err
}

// memory returns a field of /proc/PID/status in bytes.
func (p *process) memory(field string) (int64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	if err != nil {
		return 0, err
	}
	for line := range strings.SplitSeq(string(text), "\n") {
		if value, ok := strings.CutPrefix(line, field+":"); ok {
			kb, err := strconv.ParseInt(strings.Fields(value)[0], 10, 64)
			return kb << 10, err
		}
	}
	return 0, fmt.Errorf("no %s in /proc", field)
}

// freeAddr returns a loopback address that nobody listens on. It is reserved until the bench ends, so none comes twice.
func freeAddr() (string, error) {
	port, _, err := freeport.Reserve()
	return "127.0.0.1:" + strconv.Itoa(port), err
}

// store is a master and a volume server.
type store struct {
	master, volume *process
}

// startStore runs an empty store with the given sync policy.
func (b *bench) startStore(fsync string) (*store, error) {
	dir, err := os.MkdirTemp(b.dir, "store-")
	if err != nil {
		return nil, err
	}
	masterAddr, err1 := freeAddr()
	volumeAddr, err2 := freeAddr()
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	s := &store{}
	if s.master, err = b.start(masterAddr, b.weed, "master", "-port="+port(masterAddr), "-mdir="+filepath.Join(dir, "m")); err != nil {
		return nil, err
	}
	if s.volume, err = b.start(volumeAddr, b.weed, "volume", "-port="+port(volumeAddr), "-dir="+filepath.Join(dir, "v"),
		"-mserver="+masterAddr, "-fsync="+fsync, "-max=100"); err != nil {
		return nil, err
	}
	return s, b.wait(func() error { return getJSON("http://"+volumeAddr+"/readyz", nil) })
}

func port(addr string) string { return addr[strings.LastIndexByte(addr, ':')+1:] }

// assign asks for count fids and returns the first one's volume, key and cookie.
func (s *store) assign(count int) (fidRange, error) {
	return s.assignWith(fmt.Sprintf("count=%d", count))
}

// assignWith is assign with the parameters of the request, which may name another number of copies.
func (s *store) assignWith(query string) (fidRange, error) {
	var a struct {
		Fid, URL string
		Count    int
	}
	var r fidRange
	head, err := getWithHead(s.master.scheme+s.master.addr+"/dir/assign?"+query, &a)
	if err != nil {
		return r, err
	}
	volume, rest, ok := strings.Cut(a.Fid, ",")
	if !ok || len(rest) < 9 {
		return r, fmt.Errorf("odd fid %q", a.Fid)
	}
	r.volume, r.cookie, r.count = volume, rest[len(rest)-8:], a.Count
	r.server, r.token = a.URL, head.Get("Authorization")
	r.first, err = strconv.ParseUint(rest[:len(rest)-8], 16, 64)
	return r, err
}

// fidRange is a run of assigned fids.
type fidRange struct {
	volume, cookie string
	server, token  string // to write them
	first          uint64
	count          int
}

func getJSON(url string, into any) error {
	_, err := getWithHead(url, into)
	return err
}

func getWithHead(url string, into any) (http.Header, error) {
	resp, err := http.Get(url) //nolint:gosec,noctx // loopback
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err == nil && resp.StatusCode/100 != 2 {
		err = fmt.Errorf("%s: %s: %s", url, resp.Status, text)
	}
	if err == nil && into != nil {
		err = json.Unmarshal(text, into)
	}
	return resp.Header, err
}
