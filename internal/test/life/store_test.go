//go:build integration && linux

package life

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"weed/internal/security/secret"
	"weed/internal/test/loopdisk"
	"weed/internal/test/testcluster"
)

// The administrator of every store.
const adminKey, adminSecret = "life", "life-secret"

// shortDelays lets a store do in seconds what takes it minutes or days.
var shortDelays = strings.Fields(`-pulseSeconds=1 -master.repairDelay=5s -master.volumeSizeLimitMB=4 -erasure.after=10s -filer.maxMB=1
	-filer.claimTime=30s -volume.scrubMBps=500 -s3.lifecycleDay=2s`)

// volumeBytes is the size limit in shortDelays.
const volumeBytes = 4 << 20

type disk struct {
	*loopdisk.Disk
	name     string
	fault    string // the verb of the fault that lasts, or ""
	repair   func() // ends that fault
	rollBack func()
	isNew    bool // it was swapped since the store has last settled
}

// A machine has a network namespace of its own, so its servers use the usual ports.
type machine struct {
	name  string
	node  testcluster.Node
	disks []*disk
	log   string

	process         *exec.Cmd
	ended           chan struct{} // nil while the operator wants the machine down
	isCut, isPaused bool
}

// serves reports whether clients may count on a machine. With -dir, a fault of the disk is a fault of the machine.
func (m *machine) serves() bool {
	return m.ended != nil && !m.isCut && !m.isPaused && (len(m.disks) > 1 || m.disks[0].fault == "")
}

func (m *machine) address(port int) string { return fmt.Sprint(m.node.IP, ":", port) }

func (m *machine) dirs() string {
	var dirs []string
	for _, d := range m.disks {
		dirs = append(dirs, d.Dir)
	}
	return strings.Join(dirs, ",")
}

func (m *machine) dirsFlag() string {
	if len(m.disks) > 1 {
		return "-disks=" + m.dirs()
	}
	return "-dir=" + m.dirs()
}

// signal reaches the server and the processes that it has started. No other process is in the machine's namespace.
func (m *machine) signal(s syscall.Signal) {
	for _, pid := range m.node.Processes() {
		_ = syscall.Kill(pid, s) // it may have ended
	}
}

// A store is one machine or three, with the operator's copy of their secret.
type store struct {
	*life
	secretFile string
	flags      []string
	givesFile  bool // the servers get secretFile, and keep no secret of their own

	mu       sync.Mutex // the clients read the machines and their addresses
	machines []*machine
}

func (l *life) newStore(name string) *store {
	return &store{life: l, secretFile: filepath.Join(l.dir, name+".secret")}
}

// addresses returns one port of each machine.
func (s *store) addresses(port int) (all []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.machines {
		all = append(all, m.address(port))
	}
	return all
}

// volumeServers returns an address for each disk.
func (s *store) volumeServers() (all []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.machines {
		for i := range m.disks {
			all = append(all, m.address(8080+i))
		}
	}
	return all
}

func (s *store) disks() (all []*disk) {
	for _, m := range s.machines {
		all = append(all, m.disks...)
	}
	return all
}

// addDisk also adds the disk's machine, whose name is the first letter of the disk's name.
func (s *store) addDisk(name string) {
	d := &disk{Disk: loopdisk.NewWithSectors(s.t, filepath.Join(s.dir, name), s.diskSize), name: name}
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.machines, func(m *machine) bool { return m.name == name[:1] })
	if i < 0 {
		m := &machine{name: name[:1], node: s.network.Add(), log: filepath.Join(s.logs, name[:1]+".log")}
		i, s.machines = len(s.machines), append(s.machines, m)
		s.everyMachine = append(s.everyMachine, m)
	}
	s.machines[i].disks = append(s.machines[i].disks, d)
}

func (s *store) start(m *machine) { s.startAs(m, s.binary) }

func (s *store) startAs(m *machine, program ...string) {
	args := slices.Concat([]string{"server", m.dirsFlag(), "-ip=" + m.node.IP, "-s3", "-filer"}, shortDelays, s.flags)
	if len(s.machines) > 1 {
		s.givesFile, args = true, append(args, "-peers="+strings.Join(s.addresses(9333), ","))
	}
	if _, err := os.Stat(s.secretFile); err != nil && s.givesFile {
		s.must(secret.Write(s.secretFile, secret.New()))
	}
	if s.givesFile {
		args = append(args, "-secretFile="+s.secretFile)
	}
	log, err := os.OpenFile(m.log, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	s.must(err)
	defer func() { _ = log.Close() }()
	fmt.Fprintln(log, "--- weed", strings.Join(args, " "))
	m.process = m.node.Command(context.Background(), program[0], slices.Concat(program[1:], args)...)
	m.process.Env = []string{"MINIO_ROOT_USER=" + adminKey, "MINIO_ROOT_PASSWORD=" + adminSecret}
	m.process.Dir, m.process.Stdout, m.process.Stderr = s.dir, log, log
	s.must(testcluster.StartTied(m.process))
	process, ended := m.process, make(chan struct{})
	go func() {
		_ = process.Wait() // the checks notice a server that is missing
		close(ended)
	}()
	m.ended = ended
	if _, err := os.Stat(s.secretFile); err != nil {
		s.await("the server has created its secret", patience, func() error {
			own, err := secret.Read(filepath.Join(m.disks[0].Dir, "cluster.secret"))
			if err != nil {
				return err
			}
			return secret.Write(s.secretFile, own)
		})
	}
}

// hasEnded reports whether the server has ended although the operator wants it to run.
func (m *machine) hasEnded() bool {
	select {
	case <-m.ended:
		return true
	default:
		return false
	}
}

// awaitEnd waits for all processes of a machine that has got a signal.
func (l *life) awaitEnd(m *machine) {
	l.await("the processes of "+m.name+" end", patience, func() error {
		if pids := m.node.Processes(); len(pids) > 0 || m.ended != nil && !m.hasEnded() {
			return fmt.Errorf("%v still run", pids)
		}
		return nil
	})
	m.ended = nil
}

// tool runs a command of weed on the operator's machine.
func (s *store) tool(args ...string) (string, error) { return s.run(s.toolBinary, args...) }

func (s *store) run(program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	command := s.operator.Command(ctx, program, args...)
	command.Dir, command.Env, command.WaitDelay = s.dir, []string{"WEED_SECRET_FILE=" + s.secretFile, "TMPDIR=" + s.dir}, time.Second
	out, err := command.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %s: %w: %s", filepath.Base(program), strings.Join(args, " "), err, out)
	}
	return string(out), err
}

func (s *store) masterFlag() string { return "-master=" + strings.Join(s.addresses(9333), ",") }

func (s *store) tryShell(script string) (string, error) {
	return s.tool("shell", s.masterFlag(), "-c", script)
}

// shell repeats a command until it succeeds, as an operator does while the store starts.
func (s *store) shell(script string) (out string) {
	s.t.Helper()
	s.await(script, 2*patience, func() (err error) {
		out, err = s.tryShell(script)
		if exit := new(exec.ExitError); errors.As(err, &exit) && exit.ExitCode() == 2 { // the command itself is wrong
			s.t.Fatal(err)
		}
		return err
	})
	return out
}

func (s *store) checkSynced() (err error) {
	for _, master := range s.addresses(9333) {
		_, one := s.tool("health", "-synced", master)
		err = errors.Join(err, one)
	}
	return err
}
