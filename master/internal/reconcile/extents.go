package reconcile

import (
	"bytes"
	"encoding/gob"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weed/internal/disk/vfs"
	"weed/internal/task/outage"
	"weed/topology"
)

// A leader detects outdated files of a single-copy volume by the length that the log had before. In `weed server` the master stops together
// with the volume server, so it keeps the lengths in a file. They change with every put, which is too often for Raft. Logs only grow, so an
// outdated or lost file costs only a warning.

const (
	extentsName   = "extents"
	extentsPulses = 12 // heartbeat intervals between two writes
)

type extentsFile struct {
	Cluster string
	Volumes []topology.Reached
}

var extentsNotKept = outage.Kind{Began: "the lengths of volumes are not kept: after a restart older files may go unnoticed"}

// recallExtents loads the lengths that an earlier term of this master has saved into the topology.
func (rc *Controller) recallExtents() {
	var kept extentsFile
	content, err := os.ReadFile(filepath.Join(rc.term.Cfg.MetaDir, extentsName))
	if err == nil {
		err = gob.NewDecoder(bytes.NewReader(content)).Decode(&kept)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		rc.term.Log.Info("the lengths that volumes had before are not known", "error", err)
	} else if kept.Cluster == rc.term.ClusterID().String() {
		rc.term.Tree.Recall(kept.Volumes)
	}
}

// keepExtents writes the file now and then, and when the term ends.
func (rc *Controller) keepExtents() {
	tick := time.NewTicker(extentsPulses * rc.term.Cfg.Pulse)
	defer tick.Stop()
	var written []topology.Reached
	for last := false; !last; {
		select {
		case <-rc.term.Ctx.Done():
			last = true
		case <-tick.C:
		}
		if now := rc.term.Tree.Reached(); !slices.Equal(now, written) {
			err := rc.writeExtents(now)
			if rc.term.Troubles.Note(&extentsNotKept, nil, err); err == nil {
				written = now
			}
		}
	}
}

func (rc *Controller) writeExtents(volumes []topology.Reached) error {
	var content bytes.Buffer
	if err := gob.NewEncoder(&content).Encode(extentsFile{rc.term.ClusterID().String(), volumes}); err != nil {
		return err
	}
	return vfs.Replace(vfs.OS, filepath.Join(rc.term.Cfg.MetaDir, extentsName), 0o600, content.Bytes())
}
