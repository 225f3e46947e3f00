//go:build integration && linux

package life

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"weed/internal/test/loopdisk"
)

func (l *life) kill(m *machine) {
	m.signal(syscall.SIGSTOP) // or the first process would start its children again, or the children would end in order
	m.signal(syscall.SIGKILL)
	l.awaitEnd(m)
}

// cutPower stops all machines at one moment, and loses what their disks have not synced.
func (l *life) cutPower(names []string) {
	var repairs []func()
	for _, name := range names {
		l.machine(name).signal(syscall.SIGSTOP)
	}
	for _, name := range names {
		for _, d := range l.machine(name).disks {
			repairs = append(repairs, d.Fail())
		}
	}
	for _, name := range names {
		l.kill(l.machine(name))
	}
	for _, repair := range repairs {
		repair()
	}
}

func (l *life) pause(m *machine) {
	m.signal(syscall.SIGSTOP)
	m.isPaused = true
}

// cut separates a machine from the other machines. The clients still reach it.
func (l *life) cut(m *machine) {
	for _, other := range l.home.machines {
		if other != m && !other.isCut {
			l.network.Cut(m.node, other.node)
		}
	}
	m.isCut = true
}

func (l *life) resume(m *machine) {
	m.signal(syscall.SIGCONT)
	for _, other := range l.home.machines {
		if other != m && m.isCut && !other.isCut {
			l.network.Heal(m.node, other.node)
		}
	}
	m.isCut, m.isPaused = false, false
}

func diskFault(verb string, begin func(*loopdisk.Disk) (end func())) func(*life, []string) {
	return onDisk(func(_ *life, d *disk) { d.fault, d.repair = verb, begin(d.Disk) })
}

func (l *life) repair(d *disk) {
	d.repair()
	d.fault, d.repair = "", nil
}

func (l *life) snapshot(d *disk) { d.rollBack = d.Snapshot() }

func (l *life) rollBack(d *disk) { d.rollBack() }

// flip damages the volumes or the metadata on the disk of a machine that is down.
func (l *life) flip(args []string) {
	const pageBytes = 4096
	l.must(filepath.WalkDir(l.disk(args[0]).Dir, func(path string, entry fs.DirEntry, err error) error {
		isVolume, isMetadata := strings.HasSuffix(path, ".dat") || strings.HasSuffix(path, ".shard"), entry != nil && entry.Name() == "filer.db"
		if err != nil || !(isVolume && args[1] == "volumes" || isMetadata && args[1] == "metadata") {
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil || len(content) <= pageBytes {
			return err
		}
		// Most pages of the metadata are free, so each of them gets a flip. A volume gets two.
		step := map[bool]int{true: pageBytes, false: len(content) / 2}[isMetadata]
		for at := 0; at+step <= len(content); at += step {
			content[at+l.random.IntN(step)] ^= 1 << l.random.IntN(8)
		}
		file, err := os.OpenFile(path, os.O_WRONLY|os.O_SYNC, 0)
		if err == nil {
			_, err = file.Write(content)
			l.must(file.Close())
		}
		return err
	}))
}
