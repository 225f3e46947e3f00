package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/internal/blob"
	"weed/master/state"
	"weed/raftstore"
)

// masters are the real ones: processes of the binary that is measured.
type masters struct {
	weed, dir string
	addrs     []string
	flags     []string
	children  []*exec.Cmd
	client    http.Client
}

func newMasters(weed, dir string, n int, flags ...string) (*masters, error) {
	m := &masters{weed: weed, dir: dir, flags: flags, children: make([]*exec.Cmd, n), client: http.Client{Timeout: time.Minute}}
	for range n {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		m.addrs = append(m.addrs, ln.Addr().String())
		if err := ln.Close(); err != nil {
			return nil, err
		}
	}
	return m, nil
}

func (m *masters) mdir(i int) string { return filepath.Join(m.dir, fmt.Sprint("m", i)) }

// record puts a fleet on record at the first master, as it would be after it has run for long. The others join it.
func (m *masters) record(ctx context.Context, f *fleet) (err error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	store, err := raftstore.Open(raftstore.Config{Dir: filepath.Join(m.mdir(0), "raft"), ID: m.addrs[0], Listener: ln}, state.New())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	for !store.IsLeader() {
		select {
		case <-store.LeaderChanges():
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	// Proposals that come together share a sync of the disk.
	var group errgroup.Group
	group.SetLimit(64)
	for _, s := range f.servers {
		group.Go(func() error {
			_, err := state.Do(ctx, store, state.PutServer(state.Server{ID: state.ServerID(s.name), PublicURL: s.name,
				DataCenter: "DefaultDataCenter", Rack: "DefaultRack", Slots: uint32(s.slots)}))
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	volumes := make([]state.Volume, len(f.groups))
	for i := range volumes {
		c := f.groups[uint32(i+1)]
		volumes[i] = state.Volume{ID: blob.VolumeID(c.ID), Epoch: c.Epoch, State: state.Writable, Group: state.Group{Primary: state.ServerID(c.Primary)},
			Layout: state.Layout{Placement: blob.Placement{Servers: uint8(c.Copies - 1)}, DiskVersion: 3}}
		for _, member := range c.Members {
			volumes[i].Members = append(volumes[i].Members, state.ServerID(member))
		}
	}
	for some := range slices.Chunk(volumes, 1024) {
		group.Go(func() error {
			_, err := state.Do(ctx, store, state.AdoptVolumes(some))
			return err
		})
	}
	return group.Wait()
}

// start starts all masters that do not run.
func (m *masters) start() error {
	for i := range m.addrs {
		if m.children[i] != nil {
			continue
		}
		_, port, _ := net.SplitHostPort(m.addrs[i])
		args := append([]string{"master", "-ip=127.0.0.1", "-port=" + port, "-mdir=" + m.mdir(i)}, m.flags...)
		if len(m.addrs) > 1 {
			args = append(args, "-peers="+strings.Join(m.addrs, ","))
		}
		log, err := os.OpenFile(m.mdir(i)+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		child := exec.Command(m.weed, args...)
		child.Stdout, child.Stderr = log, log
		err = errors.Join(child.Start(), log.Close())
		if err != nil {
			return err
		}
		m.children[i] = child
	}
	return nil
}

// kill ends all masters at once.
func (m *masters) kill() {
	for i, child := range m.children {
		if child != nil {
			_ = child.Process.Kill()
			_ = child.Wait()
			m.children[i] = nil
		}
	}
}

// leader returns the master that leads, -1 for none.
func (m *masters) leader() int {
	for i := range m.addrs {
		if v, err := m.metric(i, "weed_master_leading"); err == nil && v == 1 {
			return i
		}
	}
	return -1
}

// get asks the i-th master and hands the body of a 200 to read.
func (m *masters) get(i int, path string, read func(io.Reader) error) error {
	r, err := m.client.Get("http://" + m.addrs[i] + path)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(r.Body, 500))
		return fmt.Errorf("%s: %d %s", path, r.StatusCode, text)
	}
	return read(r.Body)
}

func (m *masters) assign(i int) error {
	return m.get(i, "/dir/assign?replication=001", func(body io.Reader) error {
		var a struct{ Fid string }
		if err := json.NewDecoder(body).Decode(&a); err != nil || a.Fid == "" {
			return fmt.Errorf("no fid: %w", err)
		}
		return nil
	})
}

// metric reads one figure without labels of /metrics.
func (m *masters) metric(i int, name string) (value float64, err error) {
	err = m.get(i, "/metrics", func(body io.Reader) error {
		for lines := bufio.NewScanner(body); lines.Scan(); {
			if text, ok := strings.CutPrefix(lines.Text(), name+" "); ok {
				value, err = strconv.ParseFloat(text, 64)
				return err
			}
		}
		return fmt.Errorf("no %s", name)
	})
	return value, err
}

// usage is what a process has used so far.
type usage struct {
	cpu       time.Duration
	peakBytes int64
	files     int
}

func (m *masters) usage(i int) (u usage, err error) {
	proc := fmt.Sprintf("/proc/%d/", m.children[i].Process.Pid)
	stat, err1 := os.ReadFile(proc + "stat")
	status, err2 := os.ReadFile(proc + "status")
	files, err3 := os.ReadDir(proc + "fd")
	if err := errors.Join(err1, err2, err3); err != nil {
		return u, err
	}
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	for _, field := range fields[11:13] {
		ticks, err := strconv.Atoi(field)
		if err != nil {
			return u, err
		}
		u.cpu += time.Duration(ticks) * time.Second / 100 // USER_HZ is 100 on every Linux architecture that Go runs on
	}
	for line := range strings.SplitSeq(string(status), "\n") {
		if value, ok := strings.CutPrefix(line, "VmHWM:"); ok {
			if _, err := fmt.Sscan(value, &u.peakBytes); err != nil {
				return u, err
			}
			u.peakBytes <<= 10
		}
	}
	u.files = len(files)
	return u, nil
}

// stop ends all masters in order.
func (m *masters) stop() {
	for i, child := range m.children {
		if child != nil {
			_ = child.Process.Signal(syscall.SIGTERM)
			_ = child.Wait()
			m.children[i] = nil
		}
	}
}

// list runs volume.list and returns how many lines it prints.
func (m *masters) list(i int) (lines int, err error) {
	out, err := exec.Command(m.weed, "shell", "-master="+m.addrs[i], "-c", "volume.list").CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("%w: %s", err, out)
	}
	return bytes.Count(out, []byte("\n")), nil
}
