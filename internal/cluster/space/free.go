package space

import "weed/internal/wire"

// unlimited is the space of a server that reports no disks. It is more than any disk has, and sums of it do not overflow.
const unlimited = 1 << 50

// volumesPerDisk is how many full volumes a disk holds at least, unless the operator has chosen its slots.
const volumesPerDisk = 16

// tightVolumes is the space, in full volumes, below which a disk is nearly full. A disk has about two open volumes.
const tightVolumes = 2

// Free is the free space of one volume server, in bytes. A step uses one disk, so each figure is that of the server's best disk.
type Free struct {
	// Spare is what new data may take. It is negative if the disk lacks a part of its reserve, and then the disk takes no blobs.
	Spare int64
	// Work is Spare and the reserve: what a step may take that gives the space back.
	Work int64
	// Frees is the size of the copies that wait for their encoding.
	Frees int64
	// Volume is the size at which a volume is full here.
	Volume int64
	// Unfreed is set if a disk keeps its removed files. A vacuum then only takes space.
	Unfreed wire.Unfreed
}

// FreeOf returns the free space of a server with some disks. limitBytes is the masters' limit for the size of a volume.
func FreeOf(disks []wire.Disk, limitBytes uint64) Free {
	r := Free{Spare: unlimited, Work: unlimited, Volume: bounded(limitBytes)}
	if len(disks) == 0 {
		return r
	}
	r.Spare, r.Work = 0, 0
	var largest uint64
	first := true
	for i := range disks {
		d := &disks[i]
		if largest = max(largest, d.TotalBytes); !inService(d) {
			continue
		}
		if spare := spareOf(d); first || spare > r.Spare {
			r.Spare, first = spare, false
		}
		r.Work, r.Unfreed = max(r.Work, WorkOf(d)), r.Unfreed.Plus(d.Unfreed)
	}
	if largest > 0 {
		r.Volume = min(r.Volume, bounded(largest/volumesPerDisk))
	}
	return r
}

// Pooled returns the free space for many steps, which may use all disks of the server.
func (r Free) Pooled(disks []wire.Disk) Free {
	var sum int64
	for i := range disks {
		sum += bounded(disks[i].SpareBytes)
	}
	if sum > max(r.Spare, 0) {
		r.Spare, r.Work = sum, r.Work+sum-r.Spare
	}
	return r
}

// WorkOf returns Free.Work for one disk.
func WorkOf(d *wire.Disk) int64 { return bounded(d.CopyBytes) }

func inService(d *wire.Disk) bool { return !d.IsBroken() && d.Use == "" }

func spareOf(d *wire.Disk) int64 {
	if d.ShortBytes > 0 {
		return -bounded(d.ShortBytes)
	}
	return bounded(d.SpareBytes)
}

func bounded(bytes uint64) int64 { return int64(min(bytes, unlimited)) }

// With returns the free space that is left beside a claim. What is owed keeps only new data away, and not the repairs and vacuums,
// which may use Work. So a new disk that is too small for its repair can still free space.
func (r Free) With(c Claim) Free {
	r.Spare, r.Work, r.Frees = r.Spare-c.Takes-c.Owed, r.Work-c.Takes, r.Frees+c.Frees
	return r
}

// Final returns what new data may take when the running jobs and the waiting encodings have ended.
func (r Free) Final() int64 { return r.Spare + r.Frees }

// Full reports whether the server takes no blobs for lack of space.
func (r Free) Full() bool { return r.Spare < 0 }

// Tight reports whether the open volumes of the server may not have the space to become full.
func (r Free) Tight() bool { return r.Spare < tightVolumes*r.Volume }

// Takes reports whether so many bytes fit without the reserve.
func (r Free) Takes(bytes int64) bool { return bytes <= r.Spare }

// Passes reports whether so many bytes fit for a step that gives them back, or that restores what the disk had before.
func (r Free) Passes(bytes int64) bool { return bytes <= r.Work }

// Lends reports whether so many bytes fit, if necessary in the reserve, and leave the space for the next step that frees space.
//
// That step is the vacuum of a full volume. If copies wait here, their encoding comes first, and needs only the space of a shard. No
// scheme has fewer than two data shards. A few bytes, such as the index of a coded volume, are never refused for a vacuum's sake.
func (r Free) Lends(bytes int64) bool {
	const fewShare = 32
	keep := max(r.Volume-r.Frees, min(r.Volume, r.Frees)/2)
	return r.Takes(bytes) || r.Passes(bytes+keep) || bytes <= r.Volume/fewShare && r.Passes(bytes)
}
