package local

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// renewEvery is how often a server looks whether its socket is still there. systemd empties /dev/shm when a user logs out.
const renewEvery = 5 * time.Second

// Announce lets commands find the server whose master has this address, until stop is called. describe is called for each command, so
// that a changed secret counts. A failure is only logged, because the store works without the socket.
func Announce(master string, describe func() Store, log *slog.Logger) (stop func()) {
	a := &announcer{path: filepath.Join(dirOf(os.Geteuid()), socketName(master)), describe: describe}
	if err := a.renew(); err != nil {
		log.Warn("commands such as weed status can't find this server by themselves: give them -master and -secretFile", "err", err)
	}
	stopping := make(chan struct{})
	var renewing sync.WaitGroup
	renewing.Go(func() {
		tick := time.NewTicker(renewEvery)
		defer tick.Stop()
		for {
			select {
			case <-stopping:
				return
			case <-tick.C:
				_ = a.renew() // the start has logged why it fails
			}
		}
	})
	return func() {
		close(stopping)
		renewing.Wait()
		a.close()
	}
}

// An announcer owns one socket.
type announcer struct {
	path     string
	describe func() Store
	listener *net.UnixListener // nil while there is no socket
	serving  sync.WaitGroup
}

// renew creates the socket unless it is there.
func (a *announcer) renew() (err error) {
	if _, err := os.Lstat(a.path); err == nil && a.listener != nil {
		return nil
	}
	a.close()
	dir := filepath.Dir(a.path)
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := checkDir(dir, os.Geteuid()); err != nil {
		return err
	}
	_ = os.Remove(a.path) // of a server with this address that was killed
	ln, err := net.ListenUnix("unix", &net.UnixAddr{Name: a.path, Net: "unix"})
	if err != nil {
		return err
	}
	a.listener = ln
	a.serving.Go(func() { a.serve(ln) })
	return nil
}

func (a *announcer) serve(ln *net.UnixListener) {
	// Closing removes the socket, so that renew tries again after a lack of file descriptors.
	defer func() { _ = ln.Close() }()
	for {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		_ = conn.SetDeadline(time.Now().Add(patience))
		_ = json.NewEncoder(conn).Encode(a.describe()) // the command reports what it misses
		_ = conn.Close()
	}
}

func (a *announcer) close() {
	if a.listener != nil {
		_ = a.listener.Close()
		a.serving.Wait()
		a.listener = nil
	}
}
