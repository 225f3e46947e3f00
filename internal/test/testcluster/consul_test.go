//go:build integration && long

package testcluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/internal/test/need"
	"weed/internal/test/redistest"
)

// startDaemon runs a program that is not weed, until stop is called or the test ends.
func startDaemon(t *testing.T, words ...string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	var log strings.Builder
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = &log, &log, dieWithParent()
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGINT) }, Patience // nginx ends its workers then
	stop = func() {
		cancel()
		_ = cmd.Wait()
	}
	t.Cleanup(func() {
		if stop(); t.Failed() {
			t.Logf("%s:\n%s", words, &log)
		}
	})
	if err := StartTied(cmd); err != nil {
		t.Fatal(err)
	}
	return stop
}

// consulAgent is a real one, which forgets everything when it ends.
type consulAgent struct {
	t                *testing.T
	tools, http, dns string
}

func newConsulAgent(t *testing.T) *consulAgent {
	tools := need.FromTarget(t, "WEED_CONSUL_TOOLS", "consul-test")
	return &consulAgent{t, tools, FreeAddr(t), FreeAddr(t)}
}

func (a *consulAgent) start() (stop func()) {
	port := func(address string) string { return address[strings.LastIndex(address, ":")+1:] }
	stop = startDaemon(a.t, filepath.Join(a.tools, "consul"), "agent", "-dev", "-node=test", "-bind=127.0.0.1", "-log-level=warn",
		"-hcl=disable_update_check=true", "-http-port="+port(a.http), "-dns-port="+port(a.dns), "-server-port="+port(FreeAddr(a.t)),
		"-serf-lan-port="+port(FreeAddr(a.t)), "-serf-wan-port=-1", "-grpc-port=-1")
	a.lists("none")
	return stop
}

// lists waits until a service, with a query, has these servers and no others.
func (a *consulAgent) lists(service string, servers ...*Server) {
	a.t.Helper()
	WaitFor(a.t, "Consul lists "+service, func() error {
		var entries []struct {
			Service struct {
				Address string
				Port    int
			}
		}
		answer := Do("GET", "http://"+a.http+"/v1/health/service/"+service, "")
		if json.Unmarshal(answer.Body, &entries) != nil || len(entries) != len(servers) {
			return answer.Err()
		}
		for _, e := range entries {
			if !slices.ContainsFunc(servers, func(s *Server) bool { return s.Addr == fmt.Sprint(e.Service.Address, ":", e.Service.Port) }) {
				return answer.Err()
			}
		}
		return nil
	})
}

func TestConsulServices(t *testing.T) {
	t.Parallel()
	agent, c := newConsulAgent(t), New(t)
	stop, flag := agent.start(), "-consul="+agent.http
	c.StartMasters(3, flag)
	volume := c.StartVolume(flag, "-dataCenter=dc7", "-rack=r7")
	agent.lists("weed-master?passing&tag=http", c.Masters...)
	agent.lists("weed-volume?passing&tag=http&tag=dc7&tag=r7", volume)
	first := c.WaitLeader(c.Masters...)
	agent.lists("weed-master?passing&tag=leader", first)

	first.Kill()
	second := c.WaitLeader(c.Others(first)...)
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", agent.dns)
	}}
	WaitFor(t, "DNS names the new leader", func() error {
		_, found, err := resolver.LookupSRV(t.Context(), "", "", "leader.weed-master.service.consul.")
		if err == nil && (len(found) != 1 || !strings.HasSuffix(second.Addr, fmt.Sprint(":", found[0].Port))) {
			err = fmt.Errorf("%d servers", len(found))
		}
		return err
	})
	first.Restart()
	agent.lists("weed-master?tag=leader", second)

	stop()
	agent.start()
	agent.lists("weed-volume?passing", volume)
	volume.Term()
	agent.lists("weed-volume")
}

const nginxMain = `daemon off; pid nginx.pid; events {}
http {
	access_log off; add_header X-Upstream $upstream_addr always;
	client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
	include weed*.conf;
}`

// startProxy starts nginx with the template of the manual, and returns where it serves filers and gateways, and the rendered file.
func (a *consulAgent) startProxy() (filers, gateways, rendered string) {
	t, dir := a.t, a.t.TempDir()
	filers, gateways, rendered = FreeAddr(t), FreeAddr(t), filepath.Join(dir, "weed.conf")
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(nginxMain), 0o600); err != nil {
		t.Fatal(err)
	}
	nginx := []string{need.Program(t, "nginx"), "-p", dir, "-c", "nginx.conf", "-e", "stderr"}
	startDaemon(t, nginx...)
	WaitFor(t, "nginx runs", func() error {
		_, err := os.Stat(filepath.Join(dir, "nginx.pid"))
		return err
	})
	startDaemon(t, "env", "FILER_LISTEN="+filers, "S3_LISTEN="+gateways, filepath.Join(a.tools, "consul-template"), "-consul-addr="+a.http,
		"-template=../../../deploy/consul/nginx.conf.ctmpl:"+rendered+":"+strings.Join(nginx, " ")+" -s reload")
	return filers, gateways, rendered
}

func TestConsulWithNginx(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "TESTER")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	agent, c := newConsulAgent(t), New(t)
	agent.start()
	filers, gateways, rendered := agent.startProxy()
	WaitFor(t, "nginx runs without a gateway", func() error { return Do("GET", "http://"+gateways+"/readyz", "").Want(502) })
	soon := func(what string, condition func() error) {
		t.Helper()
		begun := time.Now()
		WaitFor(t, what, condition)
		if t.Logf("%s after %v", what, time.Since(begun)); time.Since(begun) > 10*time.Second {
			t.Error("that is too late")
		}
	}
	in := func(proxy string, s *Server) *Server {
		soon(s.Addr+" is in", func() error {
			if a := Do("GET", "http://"+proxy+"/readyz", ""); a.Status != 200 || a.Header.Get("X-Upstream") != s.Addr {
				return a.Err()
			}
			return nil
		})
		return s
	}
	out := func(s *Server) {
		soon(s.Addr+" is out", func() error {
			text, err := os.ReadFile(rendered)
			if strings.Contains(string(text), s.Addr) {
				return fmt.Errorf("%s", text)
			}
			return err
		})
	}
	c.StartServer()
	c.WaitWritable()
	flags := []string{"-consul=" + agent.http, "-redis.server=" + redistest.Start(t).Addr()}
	in(filers, c.StartFiler(flags...))
	in(filers, c.StartFiler(flags...))
	first, second := in(gateways, c.StartGateway(flags...)), in(gateways, c.StartGateway(flags...))

	large := strings.Repeat("more than nginx takes by default", 100_000)
	if err := Do("PUT", "http://"+filers+"/a", large).Want(201); err != nil {
		t.Error(err)
	}
	object := "/photos/a//b"
	askSigned(t, "PUT", gateways, "/photos", "")
	askSigned(t, "PUT", gateways, object, large)
	read := func() {
		t.Helper()
		for range 4 {
			if askSigned(t, "GET", gateways, object, "") != large || string(Do("GET", "http://"+filers+"/a", "").Body) != large {
				t.Fatal("the content has changed")
			}
		}
	}
	first.Kill()
	read() // nginx tries the next one
	out(first)
	third := in(gateways, c.StartGateway(flags...))
	second.Term()
	out(second)
	read()
	agent.lists("weed-s3", first, third)
}
