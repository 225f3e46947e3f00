package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	slowDiskBytes = 64 << 30 // the image is sparse
	// readAheadEnv changes the read-ahead of the modelled disks from Linux's default of 128 KiB.
	readAheadEnv = "READ_AHEAD_KB"
	// diskTraceEnv names a file to which the modelled disks append a line for each request.
	diskTraceEnv = "SLOWDISK_TRACE"
)

// A slowDisk is ext4 on a loop device on the model of a spinning disk, tools/slowdisk.
type slowDisk struct {
	dir string // the mount point of ext4

	control string // the model's files
	loop    string
	undo    []func() error // takes the disk apart, from the last to the first
}

type slowDisks []*slowDisk

// diskWork is what modelled disks were asked to do.
type diskWork struct {
	Seeks, Reads, Writes, Flushes int64
	ReadBytes, WrittenBytes       int64
	BusyMicros                    int64
}

// plus returns w + factor * other.
func (w diskWork) plus(factor int64, other diskWork) diskWork {
	return diskWork{
		w.Seeks + factor*other.Seeks, w.Reads + factor*other.Reads, w.Writes + factor*other.Writes, w.Flushes + factor*other.Flushes,
		w.ReadBytes + factor*other.ReadBytes, w.WrittenBytes + factor*other.WrittenBytes, w.BusyMicros + factor*other.BusyMicros,
	}
}

// onSlowDisks calls measure with new, empty disks, whose directories end in d1, d2 and so on. Then it stops all servers, and removes
// the disks. The part must run asRoot. The flags are those of tools/slowdisk.
func (b isolatedBench) onSlowDisks(count int, measure func(slowDisks) error, flags ...string) (err error) {
	model := filepath.Join(b.dir, "slowdisk")
	if err := command("go", "build", "-C", "tools/slowdisk", "-buildvcs=false", "-o", model); err != nil {
		return err
	}
	if trace := os.Getenv(diskTraceEnv); trace != "" {
		flags = append(flags, "-trace="+trace)
	}
	root, err := os.MkdirTemp(b.dir, "slow-")
	if err != nil {
		return err
	}
	var disks slowDisks
	defer func() {
		b.stopAll()
		for _, d := range disks {
			for _, undo := range slices.Backward(d.undo) {
				err = errors.Join(err, b.retry(undo))
			}
		}
		err = errors.Join(err, os.RemoveAll(root))
	}()
	for i := range count {
		name := filepath.Join(root, fmt.Sprint("d", i+1))
		d := &slowDisk{dir: name, control: name + ".control"}
		disks = append(disks, d)
		if err := errors.Join(os.Mkdir(d.dir, 0o700), os.Mkdir(d.control, 0o700)); err != nil {
			return err
		}
		if err := b.startModel(d, model, flags); err != nil {
			return err
		}
		if err := d.attach("1"); err != nil {
			return err
		}
	}
	return measure(disks)
}

// retry repeats a step of the cleanup, also after an interrupt. The kernel releases a loop device a moment after it is detached.
func (isolatedBench) retry(step func() error) (err error) {
	for range 50 {
		if err = step(); err == nil {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	return err
}

// makeImage creates a file with an empty ext4. Lazy inode tables would be written in the background, during the measurement.
func makeImage(image string, bytes int) error {
	return errors.Join(command("truncate", "-s", strconv.Itoa(bytes), image),
		command("mkfs.ext4", "-q", "-b", "4096", "-E", "lazy_itable_init=0,lazy_journal_init=1", image))
}

func (b isolatedBench) startModel(d *slowDisk, model string, flags []string) error {
	image := d.dir + ".image"
	if err := makeImage(image, cmp.Or(b.diskBytes, slowDiskBytes)); err != nil {
		return err
	}
	cmd := exec.Command(model, append(slices.Clone(flags), image, d.control)...)
	// The model must outlive an interrupt from the terminal, or the file system could not be unmounted.
	cmd.Stderr, cmd.SysProcAttr = os.Stderr, &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	if err := b.wait(func() error { _, err := d.work(); return err }); err != nil {
		return errors.Join(err, cmd.Process.Kill(), cmd.Wait())
	}
	d.undo = append(d.undo, func() error {
		if err := command("umount", d.control); err != nil {
			return err
		}
		return cmd.Wait()
	})
	return nil
}

// attach mounts the file "disk" of the control directory. rotational is "1" for a disk that spins, and otherwise "0".
func (d *slowDisk) attach(rotational string) error {
	loop, err := exec.Command("losetup", "--find", "--show", "--direct-io=on", filepath.Join(d.control, "disk")).Output()
	if err != nil {
		return fmt.Errorf("losetup: %w", err)
	}
	d.loop = strings.TrimSpace(string(loop))
	d.undo = append(d.undo, func() error { return command("losetup", "--detach", d.loop) })
	// A loop device keeps the settings of its last user, so the old values are restored at the end. The read-ahead comes last, because
	// Linux raises it when a device begins to spin.
	settings := [][2]string{{"rotational", rotational}, {"read_ahead_kb", cmp.Or(os.Getenv(readAheadEnv), "128")}}
	set := func(settings [][2]string) (err error) {
		for _, s := range settings {
			err = errors.Join(err, os.WriteFile(d.queueFile(s[0]), []byte(s[1]), 0))
		}
		return err
	}
	old := slices.Clone(settings)
	for i := range old {
		value, err := os.ReadFile(d.queueFile(old[i][0]))
		if err != nil {
			return err
		}
		old[i][1] = string(value)
	}
	d.undo = append(d.undo, func() error { return set(old) })
	if err := set(settings); err != nil {
		return err
	}
	if err := d.mount(); err != nil {
		return err
	}
	d.undo = append(d.undo, func() error { return command("umount", d.dir) })
	return nil
}

func (d *slowDisk) queueFile(name string) string {
	return filepath.Join("/sys/block", filepath.Base(d.loop), "queue", name)
}

func (d *slowDisk) mount() error {
	return command("mount", "-o", "noatime,no_prefetch_block_bitmaps", d.loop, d.dir)
}

// work returns the counters of the disk since it was created.
func (d *slowDisk) work() (w diskWork, err error) {
	text, err := os.ReadFile(filepath.Join(d.control, "stats"))
	if err == nil {
		err = json.Unmarshal(bytes.TrimSpace(text), &w)
	}
	return w, err
}

// pattern names all disks, as -disks and MinIO take them.
func (disks slowDisks) pattern() string {
	if len(disks) == 1 {
		return disks[0].dir
	}
	return fmt.Sprintf("%s/d{1...%d}", filepath.Dir(disks[0].dir), len(disks))
}

// during returns what the disks together did while do ran.
func (disks slowDisks) during(do func() error) (diskWork, error) {
	p, err := disks.timed(do)
	return p.diskWork, err
}

// A phase is what a job has asked of all disks, how long it took, and how long the busiest disk worked for it.
type phase struct {
	diskWork
	clock, busiest time.Duration
}

// then adds the phase that follows.
func (p phase) then(next phase) phase {
	return phase{p.plus(1, next.diskWork), p.clock + next.clock, p.busiest + next.busiest}
}

func (disks slowDisks) timed(do func() error) (p phase, err error) {
	before := make([]diskWork, len(disks))
	for i, d := range disks {
		if before[i], err = d.work(); err != nil {
			return p, err
		}
	}
	began := time.Now()
	if err := do(); err != nil {
		return p, err
	}
	p.clock = time.Since(began)
	for i, d := range disks {
		after, err := d.work()
		if err != nil {
			return p, err
		}
		own := after.plus(-1, before[i])
		p.diskWork, p.busiest = p.plus(1, own), max(p.busiest, time.Duration(own.BusyMicros)*time.Microsecond)
	}
	return p, nil
}

// undelayed calls do while the disks count requests but answer them at once, to prepare a measurement quickly.
func (disks slowDisks) undelayed(do func() error) error {
	set := func(value string) (err error) {
		for _, d := range disks {
			err = errors.Join(err, os.WriteFile(filepath.Join(d.control, "delay"), []byte(value), 0))
		}
		return err
	}
	err := set("0")
	if err == nil {
		err = do()
	}
	return errors.Join(err, set("1"))
}

// remount empties the caches of the disks, also those of names and inodes. No server may use the disks meanwhile.
func (disks slowDisks) remount() error {
	for _, d := range disks {
		if err := command("umount", d.dir); err != nil {
			return err
		}
		if err := d.mount(); err != nil {
			return err
		}
	}
	return nil
}
