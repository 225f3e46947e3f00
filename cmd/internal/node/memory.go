package node

import (
	"cmp"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"sync"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/cmd/internal/memlimit"
	"weed/cmd/internal/supervisor"
	"weed/filer"
)

// MemoryLimit returns the memory of the container or of a small machine in bytes, or 0 if there is no such limit.
var MemoryLimit = sync.OnceValue(func() int64 { return memlimit.Budget(os.DirFS("/")) })

// respectMemoryLimit makes the garbage collector work harder near the limit, before the kernel kills the process. A tenth is left for
// memory that Go does not count, such as socket buffers.
func respectMemoryLimit(limit int64, logger *slog.Logger) {
	if limit == 0 || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	debug.SetMemoryLimit(limit / 10 * 9)
	logger.Info("the process has a memory limit", "limitMB", limit>>20, "heapLimitMB", limit/10*9>>20)
}

// shareMemory divides the limit among the processes of -disks. Only a child knows the seats, so only a child reports a limit that is too small.
func (f *serverFlags) shareMemory() {
	paths, _ := diskset.Expand(cli.SplitList(f.disks.list)) // runDisks reports it
	limit, disks := MemoryLimit(), int64(max(len(paths), 1))
	f.volumes.fitMemory(limit / 2 / disks)
	me, isChild := supervisor.ReadPart()
	switch shares := memlimit.Divide(limit, int64(max(me.Seats, 1)), disks); {
	case !isChild:
		f.common.memoryShare = shares.First
	case me.Seat == nil:
		f.common.memoryShare, f.common.leastMemory = shares.Volume, shares.Least
	default:
		f.common.memoryShare = shares.Seat
	}
}

// minUploadMB has space for a few chunks of the default size.
const minUploadMB = 16

// fitMemory lowers the defaults for uploads to a quarter of a memory limit. An upload is held in memory, so the largest blob shrinks, too.
func (f *volumeFlags) fitMemory(limit int64) {
	if limit == 0 || f.flags.Changed(f.prefix+"concurrentUploadLimitMB") {
		return
	}
	shareMB := int(min(max(limit/4>>20, minUploadMB), int64(f.concurrentUploadLimitMB)))
	if !f.flags.Changed(f.prefix + "fileSizeLimitMB") {
		const uploadChunkMB = 32 // the default of weed upload, which may take up to a third of the limit
		largestMB := shareMB
		if limit/3>>20 >= uploadChunkMB {
			largestMB = max(shareMB, uploadChunkMB)
		}
		f.fileSizeLimitMB = min(f.fileSizeLimitMB, largestMB)
	}
	f.concurrentUploadLimitMB = min(f.concurrentUploadLimitMB, max(shareMB, f.fileSizeLimitMB))
}

// gatewayBufferBytes has a whole chunk for each of sixteen uploads, and some memory left for further ones. With less, an object is cut into
// more and smaller chunks.
const gatewayBufferBytes = 80 << 20

// gatewayBuffers returns the memory for a gateway's chunks: an eighth of a limit at most. Spare buffers and garbage can double that.
// So a process with only a share of the limit uses a quarter of that share at most.
func gatewayBuffers(limit, share int64) int64 {
	if limit == 0 {
		return gatewayBufferBytes
	}
	return min(max(min(limit/8, share/4), minUploadMB<<20), gatewayBufferBytes)
}

// A spinning disk needs about 16 MiB for each sync to reach its rate, and as much should wait for the next sync.
const bufferBytesPerDisk, mostBufferBytes = 32 << 20, 512 << 20

// diskBuffers returns the memory for the chunks of a machine with several disks. Its gateway has only a quarter of a limit.
func diskBuffers(limit int64, disks int) int64 {
	return min(int64(disks)*bufferBytesPerDisk, mostBufferBytes, cmp.Or(limit/16, mostBufferBytes))
}

// The bounds of -uploadMemoryMB. The least value has space for the default buffers of a filer.
const leastUploadMemoryMB, mostUploadMemoryMB = 48, 1 << 20

// fitUploads applies the operator's limit for uploads, or else the machine's. Only slow uploads gain from more memory, so the buffers never grow.
func fitUploads(cfg *filer.Config, machineBytes int64) {
	if cfg.UploadBytes == 0 {
		cfg.UploadBytes = machineBytes
	} else {
		cfg.BufferBytes = min(cfg.BufferBytes, cfg.UploadBytes/3*2)
	}
}

// ballastBytes is how much garbage may gather between two collections, at least.
const ballastBytes = 32 << 20

// holdHeapRoom makes garbage collections rarer until release is called. Go collects whenever the heap has doubled. A gateway's heap
// is small, so under load that happens often, and costs a tenth of a small PUT. A higher GOGC would also multiply the
// large heap of a volume server in the same process. This slice counts as heap, and is never touched. share is the memory of this process, or 0.
func holdHeapRoom(share int64) (release func()) {
	var ballast []byte
	tight := share != 0 && share < 16*ballastBytes
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" && !tight { // with a variable the operator has chosen
		ballast = make([]byte, ballastBytes)
	}
	return func() { runtime.KeepAlive(ballast) }
}
