package vfs

import (
	"io/fs"
	"os"
	"runtime"
	"runtime/metrics"
	"sync"
	"time"
	"weak"
)

const (
	// collectEvery is the shortest pause between two collections for abandoned files.
	collectEvery = time.Second
	// pausePerCollection makes the pause longer where collections are slow, so that they take a twentieth of the time at most.
	pausePerCollection = 20
)

// Abandon has a file of OS closed soon after the last reference to it is gone. It is for a removed file whose readers are not counted.
// The garbage collector closes such a file, but an idle process collects only every two minutes, and the disk space stays taken so long.
func Abandon(f File) {
	if wrapper, ok := f.(interface{ Unwrap() File }); ok {
		f = wrapper.Unwrap()
	}
	if file, ok := f.(*osFile); ok {
		if info, err := file.Stat(); err == nil {
			abandoned.mu.Lock()
			defer abandoned.mu.Unlock()
			abandoned.files[weak.Make(file)] = info
		}
		collectUntilGone(weak.Make(file), collectEvery)
	}
}

var abandoned = struct {
	mu    sync.Mutex
	files map[weak.Pointer[osFile]]fs.FileInfo
}{files: map[weak.Pointer[osFile]]fs.FileInfo{}}

// IsAbandoned reports whether a file was given to Abandon, and is still open.
func IsAbandoned(info fs.FileInfo) bool {
	abandoned.mu.Lock()
	defer abandoned.mu.Unlock()
	for file, its := range abandoned.files {
		if os.SameFile(info, its) && file.Value() != nil {
			return true
		}
	}
	return false
}

func collectUntilGone(file weak.Pointer[osFile], pause time.Duration) {
	before := collections()
	time.AfterFunc(pause, func() {
		if file.Value() == nil {
			abandoned.mu.Lock()
			defer abandoned.mu.Unlock()
			delete(abandoned.files, file)
			return
		}
		if collections() == before { // any collection serves all abandoned files
			began := time.Now()
			runtime.GC()
			pause = max(collectEvery, pausePerCollection*time.Since(began))
		}
		collectUntilGone(file, pause)
	})
}

func collections() uint64 {
	sample := []metrics.Sample{{Name: "/gc/cycles/total:gc-cycles"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
