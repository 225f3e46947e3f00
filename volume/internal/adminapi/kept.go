package adminapi

import (
	"errors"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/replica"
	"weed/storage"
	"weed/storage/record"
	"weed/volume/internal/core"
)

// keptFor is how long a log stays readable after its last read. A compaction frees the old log's space that much later.
const keptFor = 20 * time.Second

// keptLogs keeps the logs open that backups are reading. Otherwise frequent vacuums could keep a slow backup from ever reaching the end of a log.
type keptLogs struct {
	mu   sync.Mutex
	logs map[logName]*keptLog
}

type logName struct {
	volume     blob.VolumeID
	generation string
}

type keptLog struct {
	file   *storage.Snapshot // its file stays open while anything refers to it
	end    int64             // of what is known to be committed
	expiry *time.Timer
}

// keep notes a read of the current log of a volume, which is committed up to end.
func (k *keptLogs) keep(v *replica.Volume, name logName, end int64) {
	if log, _ := k.use(name, end); log != nil {
		return
	}
	file, err := v.Snapshot()
	if err != nil || core.Generation(file.Origin) != name.generation {
		return // the reader starts again
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.logs[name] == nil {
		k.logs[name] = &keptLog{file, end, time.AfterFunc(keptFor, func() {
			k.mu.Lock()
			defer k.mu.Unlock()
			delete(k.logs, name)
		})}
	}
}

// use returns a kept log and its committed length, or nil.
func (k *keptLogs) use(name logName, committed int64) (*storage.Snapshot, int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	log := k.logs[name]
	if log == nil {
		return nil, 0
	}
	log.expiry.Reset(keptFor)
	log.end = max(log.end, committed)
	return log.file, log.end
}

// read reads from a log that a compaction has replaced. Errors: core.ErrGeneration, or the disk's.
func (k *keptLogs) read(name logName, offset, length int64) ([]byte, error) {
	log, end := k.use(name, 0)
	if log == nil || offset+length > end {
		return nil, core.ErrGeneration
	}
	b := make([]byte, length)
	err := record.ReadFull(log.Dat, b, offset)
	if errors.Is(err, erasure.ErrLost) { // the shards of a replaced log are not kept
		return nil, core.ErrGeneration
	}
	return b, err
}
