package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// scaleParts need up to 40 GB of disk and a quarter of an hour, so they run only if -only names them.
var scaleParts = []part{
	asRoot("scale-names", isolatedBench.scaleNames),
	asRoot("scale-upkeep", isolatedBench.scaleUpkeep),
	asRoot("scale-blobs", isolatedBench.scaleBlobs),
}

// scaleWait bounds each wait for a large store.
const scaleWait = time.Hour

// atSizes calls measure with a new disk for each size, in millions. The flag -millions replaces the sizes.
func (b isolatedBench) atSizes(millions string, measure func(d *plainDisk, count int) error) error {
	if b.millions != "" {
		millions = b.millions
	}
	for text := range strings.SplitSeq(millions, ",") {
		size, err := strconv.ParseFloat(text, 64)
		if err != nil || size < 0.1 {
			return fmt.Errorf("-millions: %q is not a number from 0.1 on", text)
		}
		fmt.Printf("  %s million\n", text)
		if err := b.onPlainDisk(func(d *plainDisk) error { return measure(d, int(size*1e6)) }); err != nil {
			return fmt.Errorf("%s million: %w", text, err)
		}
	}
	return nil
}

// record prints the figures of a row, and keeps them for the manual.
func (b *bench) record(row string, figures ...float64) {
	b.rows.add(row, figures...)
	fmt.Printf("  %-72s %s\n", row, b.rows[row][len(b.rows[row])-1])
}

// A plainDisk is ext4 on a loop device, as fast as the machine's disk. The kernel counts its requests apart from those of other programs.
type plainDisk struct{ slowDisk }

func (b isolatedBench) onPlainDisk(measure func(*plainDisk) error) (err error) {
	root, err := os.MkdirTemp(b.dir, "plain-")
	if err != nil {
		return err
	}
	d := &plainDisk{slowDisk{dir: filepath.Join(root, "mnt"), control: root}}
	defer func() {
		for _, p := range b.children {
			p.kill() // a clean stop would only delay the removal
		}
		b.stopAll()
		for _, undo := range slices.Backward(d.undo) {
			err = errors.Join(err, b.retry(undo))
		}
		err = errors.Join(err, os.RemoveAll(root))
	}()
	if err := errors.Join(os.Mkdir(d.dir, 0o700), makeImage(filepath.Join(root, "disk"), slowDiskBytes)); err != nil {
		return err
	}
	if err := d.attach("0"); err != nil {
		return err
	}
	return measure(d)
}

// cool empties the caches of the disk. No server may use it meanwhile.
func (d *plainDisk) cool() error { return slowDisks{&d.slowDisk}.remount() }

// An effort is what a job has cost.
type effort struct {
	seconds, cpuSeconds        float64
	reads, readKiB, writtenKiB float64
}

// soFar returns the effort of the disk and of some servers since they began.
func (d *plainDisk) soFar(servers ...*process) (effort, error) {
	text, err := os.ReadFile(filepath.Join("/sys/block", filepath.Base(d.loop), "stat"))
	if err != nil {
		return effort{}, err
	}
	var reads, readSectors, writtenSectors, other float64
	if _, err := fmt.Sscan(string(text), &reads, &other, &readSectors, &other, &other, &other, &writtenSectors); err != nil {
		return effort{}, err
	}
	cpu, err := job{servers: servers}.cpu()
	return effort{float64(time.Now().UnixMicro()) / 1e6, cpu.Seconds(), reads, readSectors / 2, writtenSectors / 2}, err
}

// each returns the effort for each of count steps since an earlier time.
func (e effort) each(count int, since effort) effort {
	n := float64(count)
	return effort{(e.seconds - since.seconds) / n, (e.cpuSeconds - since.cpuSeconds) / n, (e.reads - since.reads) / n,
		(e.readKiB - since.readKiB) / n, (e.writtenKiB - since.writtenKiB) / n}
}

// effortOf returns what each of the count steps of do has cost the disk and a server.
func (d *plainDisk) effortOf(server *process, count int, do func() error) (effort, error) {
	before, err := d.soFar(server)
	if err == nil {
		err = do()
	}
	if err != nil {
		return effort{}, err
	}
	after, err := d.soFar(server)
	return after.each(count, before), err
}

// startUntil starts a server with a command, and returns its effort until a first request succeeds.
func (b *bench) startUntil(d *plainDisk, addr string, command []string, first func(*process) error) (*process, effort, error) {
	before, err := d.soFar()
	if err != nil {
		return nil, effort{}, err
	}
	p, err := b.start(addr, "env", command...)
	if p == nil || errors.As(err, new(permanent)) { // a large store may open its port later than start waits
		return nil, effort{}, err
	}
	if err := b.waitFor(scaleWait, func() error { return errors.Join(p.ended(), first(p)) }); err != nil {
		return nil, effort{}, err
	}
	after, err := d.soFar(p)
	return p, after.each(1, before), err
}
