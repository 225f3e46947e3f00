//go:build integration

package testcluster_test

import (
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"weed/internal/test/releases"
	"weed/internal/test/testcluster"
)

func awaitAccepted(t *testing.T, volumes ...*testcluster.Server) {
	t.Helper()
	for _, v := range volumes {
		waitForText(t, v, "/readyz", "{}")
	}
}

// Release 0.7.0 takes the id of each empty master for the id of the store, and later releases keep the first id.
func TestEmptyMasterRestartsDuringTheUpgradeFrom070(t *testing.T) {
	t.Parallel()
	for name, first := range map[string]int{"the upgraded server reports first": 0, "an older server reports first": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, older := testcluster.New(t), []string{releases.Program(t, "0.7.0")}
			m := c.StartMaster("-defaultReplication=002")
			c.StartVolume()
			for range 2 {
				c.StartVolumeAt(testcluster.Place{Addr: testcluster.FreeAddr(t), Program: older})
			}
			awaitAccepted(t, c.Volumes...)
			c.WaitWritable()
			fid := wantAnswer(t, submit(t, m.URL("/submit"), "a.txt", "kept"), http.StatusCreated, "").Field(t, "fid")
			for _, first := range []int{0, first, 0} {
				m.Kill()
				for _, v := range c.Volumes {
					v.Term()
				}
				m.Restart("-mdir=" + t.TempDir())
				for i := range c.Volumes {
					v := c.Volumes[(first+i)%len(c.Volumes)]
					v.Restart()
					waitForText(t, m, "/dir/status", v.Addr)
					awaitAccepted(t, v)
				}
				readLast(t, m, map[string]string{fid: "kept"})
			}
		})
	}
}

// An alias is an address that leads to a server, as the name of a container does.
type alias struct {
	addr string
	to   atomic.Pointer[string]
}

func newAlias(t *testing.T, to string) *alias {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	a := &alias{addr: ln.Addr().String()}
	a.to.Store(&to)
	go func() {
		for in, err := ln.Accept(); err == nil; in, err = ln.Accept() {
			go a.forward(in)
		}
	}()
	return a
}

// forward returns when either side has closed its connection.
func (a *alias) forward(in net.Conn) {
	defer in.Close()
	out, err := net.Dial("tcp", *a.to.Load())
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(out, in)
		out.Close()
	}()
	_, _ = io.Copy(in, out)
}

func TestEmptyMasterWithTheSameNameAndANewAddress(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	m := c.StartMaster()
	name := newAlias(t, m.Addr)
	for range 2 {
		c.StartVolume("-mserver=" + name.addr)
	}
	f, content := c.StartFiler("-master="+name.addr), noise(100_000)
	put := func(path string) {
		testcluster.WaitFor(t, "a file is stored", func() error { return testcluster.Do(http.MethodPut, f.URL(path), content).Want(http.StatusCreated) })
	}
	put("/before?replication=001")
	m.Kill()
	name.to.Store(new(testcluster.FreeAddr(t)))
	m.RestartAt(*name.to.Load(), "-mdir="+t.TempDir())
	put("/after?replication=001&collection=new")
	awaitAccepted(t, c.Volumes...)
	waitForText(t, f, "/before", content)
}
