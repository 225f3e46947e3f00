package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const backupObjects, backupObjectBytes = 256, 4 << 20

// backups measures weed backup -all and weed restore: on a store of blobs against cp, and on a store of many names.
func (b *bench) backups() error {
	if err := b.backUpBlobs(); err != nil {
		return err
	}
	b.stopAll()
	return b.backUpNames()
}

// runTool returns the seconds and the peak memory of a program, in MB without mapped files.
func (b *bench) runTool(name string, args ...string) (seconds, megabytes float64, err error) {
	var out strings.Builder
	p, begin, ended := &process{cmd: exec.CommandContext(b.ctx, name, args...)}, time.Now(), make(chan error, 1)
	p.cmd.Stdout, p.cmd.Stderr = &out, &out
	if err := p.cmd.Start(); err != nil {
		return 0, 0, err
	}
	go func() { ended <- p.cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			if err != nil {
				return 0, 0, fmt.Errorf("%s: %w: %s", args, err, &out)
			}
			return time.Since(begin).Seconds(), megabytes, nil
		case <-time.After(20 * time.Millisecond):
			memory, _ := p.memory("RssAnon") // it may have ended
			megabytes = max(megabytes, float64(memory)/1e6)
		}
	}
}

func (m *machine) backupArgs(to string) []string {
	return []string{"backup", "-all", "-server=" + m.master, "-to=" + to, "-secretFile=" + filepath.Join(m.dir, "cluster.secret")}
}

func (m *machine) restoreArgs(from, dir string) []string {
	return []string{"restore", "-from=" + from, "-dir=" + dir, "-secretFile=" + filepath.Join(m.dir, "cluster.secret")}
}

func (b *bench) readyMachine(name string) (*machine, error) {
	m, err := newMachine(filepath.Join(b.dir, name))
	if err == nil {
		err = b.startMachine(m)
	}
	if err == nil {
		err = b.waitReady(m.gateway)
	}
	return m, err
}

func (b *bench) backUpBlobs() error {
	m, err := b.readyMachine("blobs")
	if err != nil {
		return err
	}
	content := make([]byte, backupObjectBytes)
	_, _ = rand.Read(content) // never fails
	c, body := newS3Client(m.gateway, 4), newS3Body(content)
	if err := c.each(backupObjects, func(i int) error { return c.do(http.MethodPut, fmt.Sprint("/", i), body, skip) }); err != nil {
		return err
	}
	scratch := filepath.Join(b.dir, "scratch")
	commands := [][]string{
		{"sh", "-c", `cp -r --reflink=never "$0" "$1" && sync -f "$1"`, m.dir, scratch + "/copy"},
		append([]string{b.weed}, m.backupArgs(scratch+"/backup")...),
		append([]string{b.weed}, m.restoreArgs(scratch+"/backup", scratch+"/restored")...),
	}
	var times [3][]float64
	var peak float64
	for range b.rounds {
		if err := errors.Join(os.RemoveAll(scratch), os.Mkdir(scratch, 0o700)); err != nil {
			return err
		}
		for i, command := range commands {
			syscall.Sync()
			seconds, memory, err := b.runTool(command[0], command[1:]...)
			if err != nil {
				return err
			}
			times[i], peak = append(times[i], seconds), max(peak, memory)
		}
	}
	for _, seconds := range times {
		b.rows.add("time for 1 GiB of objects of 4 MiB, in s", median(seconds))
	}
	b.note("cp and sync of 1 GiB of volumes", median(times[0]), "s")
	b.atMost("the first backup against that", median(times[1])/median(times[0]), 1.5, "x")
	b.atMost("the restore against that", median(times[2])/median(times[0]), 1.5, "x")
	b.atMost("peak memory of the tools", peak, 256, "MB")
	return os.RemoveAll(scratch)
}

func (b *bench) backUpNames() error {
	m, err := b.readyMachine("names")
	if err != nil {
		return err
	}
	m.stop()
	if err := fillBucket(filepath.Join(m.dir, "filer"), b.entries); err != nil {
		return err
	}
	if err := b.startMachine(m); err != nil {
		return err
	}
	to := filepath.Join(b.dir, "names-backup")
	var seconds, memory, bytes [2]float64
	for round := range 2 {
		if err := b.waitReady(m.gateway); err != nil {
			return err
		}
		c, body := newS3Client(m.gateway, 16), newS3Body(make([]byte, readyBytes))
		err := c.each(round*b.entries/1000, func(i int) error { return c.do(http.MethodPut, "/"+manyKey(i*1000), body, skip) })
		if err == nil {
			seconds[round], memory[round], err = b.runTool(b.weed, m.backupArgs(to)...)
		}
		if err == nil {
			bytes[round], err = bytesBelow(to)
		}
		if err != nil {
			return err
		}
	}
	b.note(fmt.Sprintf("the first backup of %d equal objects in rows", b.entries), seconds[0], "s")
	b.note("its size", bytes[0]/1e6, "MB")
	b.note("the second backup, after 0.1 % of them were replaced", seconds[1], "s")
	b.atMost("its bytes against the first", 100*(bytes[1]-bytes[0])/bytes[0], 2, "%")
	b.atMost("peak memory of the backups", max(memory[0], memory[1]), 256, "MB")
	took, peak, err := b.runTool(b.weed, m.restoreArgs(to, filepath.Join(b.dir, "names-restored"))...)
	if err == nil {
		b.note("their restore", took, "s")
		b.atMost("its peak memory", peak, 256, "MB")
	}
	return err
}

func bytesBelow(dir string) (sum float64, err error) {
	err = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			sum += float64(info.Size())
		}
		return err
	})
	return sum, err
}
