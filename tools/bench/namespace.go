package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
)

// insideEnv marks a bench that runs in namespaces of its own. Its value is the file for the results.
const insideEnv = "WEED_BENCH_RESULTS"

// secondAddress is on the loopback interface of the namespace. In a container, MinIO refuses peers on 127.0.0.1.
const secondAddress = "198.18.0.1"

// results are what a bench in namespaces reports to its parent.
type results struct {
	Rows   rows
	Failed int
}

// isolatedBench is a bench that runs in namespaces of its own.
type isolatedBench struct {
	*bench
	diskBytes int // of each modelled disk; 0 is slowDiskBytes
}

// isolated runs a part in a child process with its own network and mounts. The part may then add addresses and mount file systems
// without root, and nothing of that outlives it.
func isolated(name string, run func(isolatedBench) error) part {
	return unshared(name, run, "--map-root-user", "--net", "--mount")
}

// asRoot is isolated for a part that needs loop devices, which a user namespace does not allow. Without root the part is left out.
func asRoot(name string, run func(isolatedBench) error) part {
	inside := unshared(name, run, "--net", "--mount")
	return part{name, func(b *bench) error {
		if os.Geteuid() != 0 {
			fmt.Println("  left out: its modelled disks need root")
			return nil
		}
		if os.Getenv(insideEnv) == "" { // the namespace has no network, and the model has a dependency of its own
			if err := command("go", "-C", "tools/slowdisk", "mod", "download"); err != nil {
				return err
			}
		}
		return inside.run(b)
	}}
}

func unshared(name string, run func(isolatedBench) error, namespaces ...string) part {
	return part{name, func(b *bench) error {
		if file := os.Getenv(insideEnv); file != "" {
			return isolatedBench{bench: b}.runInside(file, run)
		}
		self, err := os.Executable()
		if err != nil {
			return err
		}
		file := filepath.Join(b.dir, name+".json")
		args := slices.Concat(namespaces, []string{self}, os.Args[1:])
		child := exec.CommandContext(b.ctx, "unshare", append(args, "-only="+name, "-page=", "-dir="+b.dir)...)
		child.Env, child.Stdout, child.Stderr = append(os.Environ(), insideEnv+"="+file), os.Stdout, os.Stderr
		child.Cancel = func() error { return child.Process.Signal(syscall.SIGTERM) }
		if err := child.Run(); err != nil {
			return fmt.Errorf("in its own namespaces: %w", err)
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		got := results{Rows: b.rows}
		err = json.Unmarshal(text, &got)
		b.failed += got.Failed
		return err
	}}
}

func (b isolatedBench) runInside(file string, run func(isolatedBench) error) error {
	err := errors.Join(command("ip", "link", "set", "lo", "up"), command("ip", "address", "add", secondAddress+"/32", "dev", "lo"))
	if err == nil {
		err = run(b)
	}
	if err != nil {
		return err
	}
	text, err := json.Marshal(results{b.rows, b.failed})
	b.failed = 0 // the parent reports them
	return errors.Join(err, os.WriteFile(file, text, 0o600))
}

func command(name string, args ...string) error {
	if text, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %q: %w: %s", name, args, err, text)
	}
	return nil
}

// inScratch calls measure with an empty scratch directory. Then it stops all servers, and removes their data.
func (b *bench) inScratch(measure func() error) (err error) {
	outer := b.dir
	if b.dir, err = os.MkdirTemp(outer, "scratch-"); err != nil {
		b.dir = outer
		return err
	}
	defer func() { err, b.dir = errors.Join(err, os.RemoveAll(b.dir)), outer }()
	defer b.stopAll()
	return measure()
}

// letOthersIn lets a server that runs as another user reach the directory of a part, which inScratch has put into that of the run.
func (b *bench) letOthersIn() error {
	return errors.Join(os.Chmod(b.dir, 0o711), os.Chmod(filepath.Dir(b.dir), 0o711)) //nolint:gosec // nobody can list them
}
