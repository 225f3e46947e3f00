package node

import (
	"fmt"
	"log/slog"
	"math"
	"runtime/debug"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/spf13/pflag"

	"weed/cmd/internal/memlimit"
	"weed/filer"
)

func TestRespectMemoryLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	for _, c := range []struct {
		variable    string
		limit, want int64
	}{{"", 0, math.MaxInt64}, {"off", 10 << 30, math.MaxInt64}, {"", 10 << 30, 9 << 30}} {
		t.Setenv("GOMEMLIMIT", c.variable)
		respectMemoryLimit(c.limit, slog.New(slog.DiscardHandler))
		if got := debug.SetMemoryLimit(-1); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

func TestUploadsFitMemory(t *testing.T) {
	for _, c := range []struct {
		args                 string
		limitMB, file, total int
	}{
		{"", 0, 256, 256}, {"", 4096, 256, 256}, {"", 256, 64, 64}, {"", 118, 32, 32}, {"", 64, 16, 16}, {"", 32, 16, 16},
		{"--fileSizeLimitMB=100", 256, 100, 100}, {"--fileSizeLimitMB=8", 256, 8, 64}, {"--concurrentUploadLimitMB=300", 256, 256, 300},
	} {
		var f volumeFlags
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		f.register(flags, "")
		if err := flags.Parse(strings.Fields(c.args)); err != nil {
			t.Fatal(err)
		}
		if f.fitMemory(int64(c.limitMB) << 20); f.fileSizeLimitMB != c.file || f.concurrentUploadLimitMB != c.total {
			t.Errorf("%+v: %d and %d", c, f.fileSizeLimitMB, f.concurrentUploadLimitMB)
		}
	}
}

func TestGatewayBuffers(t *testing.T) {
	for limitMB, wantMB := range map[int64]int64{0: 80, 64: 16, 256: 32, 512: 64, 4096: 80} {
		if got := gatewayBuffers(limitMB<<20, limitMB<<20) >> 20; got != wantMB {
			t.Errorf("a limit of %d MiB: %d MiB, want %d", limitMB, got, wantMB)
		}
	}
}

func TestBuffersFollowTheDisks(t *testing.T) {
	for _, c := range []struct{ limitMB, disks, wantMB int64 }{{0, 8, 256}, {0, 60, 512}, {1024, 8, 64}, {8192, 4, 128}} {
		if got := diskBuffers(c.limitMB<<20, int(c.disks)) >> 20; got != c.wantMB {
			t.Errorf("%+v: %d MiB", c, got)
		}
	}
}

// The manual allows four disks in 512 MiB, so full buffers must not count as a shortage there.
func TestFullBuffersFitIntoTheGatewaysShare(t *testing.T) {
	const limit, idleBytes, runtimeBytes = 512 << 20, 16 << 20, 16 << 20
	shares := memlimit.Divide(limit, 3, 4)
	buffers := max(diskBuffers(limit, 4), gatewayBuffers(limit, shares.First))
	full := buffers + buffers/4 + buffers/2 // with spare buffers, and the pages of slow uploads
	heap, shortage := memlimit.Heap{Limit: uint64(shares.First / 10 * 9), Live: uint64(idleBytes + full), Runtime: runtimeBytes}, memlimit.Shortage{Least: shares.Least}
	for range 5 {
		if needed := shortage.Needed(heap, limit); needed != 0 {
			t.Fatalf("buffers of %d MiB need %d MiB", buffers>>20, needed>>20)
		}
	}
}

func TestUploadMemoryFollowsTheMachine(t *testing.T) {
	for _, c := range []struct{ machineMB, flagMB, buffersMB, totalMB int64 }{
		{2048, 0, 256, 0}, {16 << 10, 0, 256, 1024}, {256 << 10, 0, 256, 2048}, {16 << 10, 96, 64, 96}, {2048, 900, 256, 900},
	} {
		cfg := filer.Config{BufferBytes: 256 << 20, UploadBytes: c.flagMB << 20}
		fitUploads(&cfg, memlimit.ForUploads(fstest.MapFS{"proc/meminfo": {Data: fmt.Appendf(nil, "MemTotal: %d kB", c.machineMB<<10)}}))
		if cfg.BufferBytes>>20 != c.buffersMB || cfg.UploadBytes>>20 != c.totalMB {
			t.Errorf("%+v: %d of %d MiB", c, cfg.BufferBytes>>20, cfg.UploadBytes>>20)
		}
	}
}
