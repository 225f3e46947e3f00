package leadership

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"weed/internal/cluster/trustedtime"
	"weed/internal/disk/vfs"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	clockName = "clock"
	// saveClockEvery is how far a crash sets the trusted time back. That matters only if the next start has a wrong clock.
	saveClockEvery = time.Hour
)

func (ls *Watcher) clockPath() string { return filepath.Join(ls.node.Cfg.MetaDir, clockName) }

// RestoreClock gives a new master the trusted time of a backup, if that has one. Otherwise a wrong clock would expire all restored data.
func RestoreClock(mdir string, saved wire.TrustedTime) error {
	if saved.Time == 0 {
		return nil
	}
	return vfs.Replace(vfs.OS, filepath.Join(mdir, clockName), 0o600, trustedtime.Encode(saved))
}

// LoadClock reads the trusted time. It comes before Run, and before the master serves requests.
func (ls *Watcher) LoadClock() {
	if file, err := os.ReadFile(ls.clockPath()); !ls.node.Clocks.Load(ls.node.Now(), file) && !errors.Is(err, fs.ErrNotExist) {
		ls.node.Log.Warn("the trusted time can't be read: it is taken from the other servers", "file", ls.clockPath(), "error", err)
	}
}

func (ls *Watcher) keepClock(ctx context.Context) {
	ls.node.Clocks.Keep(ctx, ls.node.Now, ls.node.Log, saveClockEvery, func(file []byte) error { return vfs.Replace(vfs.OS, ls.clockPath(), 0o600, file) })
}

// followClock copies the leader's trusted time until ctx ends, so that this master has it when it leads.
func (ls *Watcher) followClock(ctx context.Context) {
	n := ls.node
	for {
		changes := n.Store.LeaderChanges()
		if leader, ok := n.Store.Leader(); ok && leader != n.Cfg.Address {
			var theirs wire.TrustedTime
			within, cancel := context.WithTimeout(ctx, time.Second)
			// A leader of release 0.6.0 refuses the request. Other failures are reported as the absence of that master.
			if n.Client.PostJSON(within, leader, wire.PathClock, n.Clocks.OwnReport(n.Now()), &theirs) == nil && !n.Store.IsLeader() {
				n.Clocks.Follow(theirs, n.Now())
			}
			cancel()
		}
		select {
		case <-ctx.Done():
			return
		case <-changes:
		case <-pause.Tick(time.Second):
		}
	}
}
