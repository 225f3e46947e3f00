package shell

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
)

// This file reads the volumes for check.

const (
	// maxVolumesAtOnce bounds the memory for the lists of blobs.
	maxVolumesAtOnce = 64
	// maxLookAhead is how many waiting volumes are searched for a volume whose disks are idle.
	maxLookAhead = 4096
)

func (c *storeCheck) checkVolumes(ctx context.Context, e *Env, s *survey, volumes []client.Volume) error {
	r := &c.report
	var wanted []*client.Volume
	var done, total uint64
	up := countColumns(volumes)
	r.columns = map[blob.VolumeID]bool{}
	for i := range volumes {
		v := &volumes[i]
		if isColumn(v) {
			r.columns[blob.VolumeID(v.ID)], r.columnsAway = true, r.columnsAway || !slices.ContainsFunc(v.Copies, isOnWorkingDisk)
		}
		if lacks := lacksOf(v); up.isLost(v) {
			addFind(&r.LostVolumes, v.ID)
		} else if len(lacks) > 0 {
			addFind(&r.Faults, fmt.Sprintf("Volume %d lacks %s.", v.ID, strings.Join(lacks, ", ")))
		}
		if copiesOf(v) > 0 && (c.deep || c.rereads(v)) {
			wanted, total = append(wanted, v), total+v.DiskBytes()
		}
	}
	if len(wanted) > 0 {
		c.bar.show("Reading all data", 0, total)
	}
	return readersOf(s.overview).readAll(wanted, func(v *client.Volume) error {
		err := c.readVolume(ctx, e, v)
		c.reporting.Lock()
		defer c.reporting.Unlock()
		done += v.DiskBytes()
		c.bar.show("Reading all data", done, total)
		return err
	})
}

// diskReaders keeps all disks busy, with about one volume each: a second reader would make a disk seek.
type diskReaders struct {
	disks, busy map[string]int // by server
}

func readersOf(o *wire.Overview) diskReaders {
	d := diskReaders{map[string]int{}, map[string]int{}}
	for i := range o.Servers {
		d.disks[o.Servers[i].Address] += len(o.Servers[i].Disks)
	}
	return d
}

// isFree reports whether each server of a volume has an idle disk. All copies of a volume are read together.
func (d diskReaders) isFree(v *client.Volume) bool {
	return !slices.ContainsFunc(v.Copies, func(at client.VolumeCopy) bool { return !at.Stray && d.busy[at.Server] >= max(d.disks[at.Server], 1) })
}

func (d diskReaders) count(v *client.Volume, readers int) {
	for i := range v.Copies {
		if !v.Copies[i].Stray {
			d.busy[v.Copies[i].Server] += readers
		}
	}
}

// readAll calls read for each volume, and starts no further call after an error. It reorders waiting.
func (d diskReaders) readAll(waiting []*client.Volume, read func(*client.Volume) error) (err error) {
	type outcome struct {
		volume *client.Volume
		err    error
	}
	ended := make(chan outcome)
	for running := 0; running > 0 || len(waiting) > 0 && err == nil; {
		next := slices.IndexFunc(waiting[:min(len(waiting), maxLookAhead)], d.isFree)
		if next < 0 || running == maxVolumesAtOnce || err != nil {
			last := <-ended
			d.count(last.volume, -1)
			running, err = running-1, cmp.Or(err, last.err)
			continue
		}
		v := waiting[next]
		waiting[next] = waiting[0]
		waiting = waiting[1:]
		d.count(v, 1)
		running++
		go func() { ended <- outcome{v, read(v)} }()
	}
	return err
}

// readVolume is volume.fsck and volume.check for one volume. Several calls may run at once.
func (c *storeCheck) readVolume(ctx context.Context, e *Env, v *client.Volume) error {
	var last string
	badCopies, lost := 0, 0
	read, err := e.Client.FsckVolumeFunc(ctx, v, func(p client.FsckProblem) {
		if p.FID != last {
			last, badCopies = p.FID, 0
		}
		if badCopies++; badCopies == copiesOf(v) {
			lost++
			c.noteLostBlob(v, p.FID)
		}
	})
	if err != nil {
		return err
	}
	if c.noteRead(v, &read, lost); !read.Good() || copiesOf(v) < 2 {
		return nil
	}
	return c.compareCopies(ctx, e, v)
}

func (c *storeCheck) noteLostBlob(v *client.Volume, fid string) {
	c.reporting.Lock()
	defer c.reporting.Unlock()
	c.report.lostBlobs.add(fid)
	if !isColumn(v) {
		c.report.LostBlobCount++
		addFind(&c.report.LostBlobs, fid)
	}
}

// noteRead reports a volume in which so many blobs could be read from no copy.
func (c *storeCheck) noteRead(v *client.Volume, read *client.VolumeFsck, lost int) {
	c.reporting.Lock()
	defer c.reporting.Unlock()
	r := &c.report
	for _, at := range read.Copies {
		if at.Error != "" {
			addFind(&r.Unchecked, fmt.Sprintf("Volume %d on %s was not read to its end: %s", v.ID, at.Server, at.Error))
		}
	}
	r.badFragment = r.badFragment || lost > 0 && isColumn(v)
	r.mayBeBack = r.mayBeBack || lost > 0 && !isColumn(v) && len(lacksOf(v)) > 0
	if read.Count > 0 {
		r.damaged = r.damaged || read.Count > lost*len(read.Copies) || len(v.Shards()) > 0 || isColumn(v)
		addFind(&r.Faults, fmt.Sprintf("Volume %d has %s, such as %s on %s.", v.ID, count(read.Count, "unreadable copy of a blob", "unreadable copies of blobs"),
			read.Problems[0].FID, read.Problems[0].Server))
	}
	if read.Good() {
		c.noteHarmlessDamage(v)
	}
}

func (c *storeCheck) compareCopies(ctx context.Context, e *Env, v *client.Volume) error {
	r := &c.report
	note := func(list *[]string, format string, args ...any) {
		c.reporting.Lock()
		defer c.reporting.Unlock()
		r.damaged = r.damaged || list == &r.Faults
		addFind(list, fmt.Sprintf(format, args...))
	}
	compared, err := e.Client.CheckVolume(ctx, v)
	if len(compared.Different) > 0 {
		note(&r.Faults, "The copies of volume %d differ.", v.ID)
		// Only a scrub finds out which copy is wrong. Its server then repairs the damage, or reports it until it is gone.
		for _, at := range compared.Copies {
			if err := e.Client.PostJSON(ctx, at.Server, fmt.Sprint(wire.PathVolumeScrub, "?volumeId=", v.ID), struct{}{}, nil); err != nil {
				note(&r.Unchecked, "The scrub of volume %d on %s was not started: %v.", v.ID, at.Server, err)
			}
		}
	} else if !compared.Identical {
		note(&r.Unchecked, "The copies of volume %d could not be compared.", v.ID)
	}
	return err
}
