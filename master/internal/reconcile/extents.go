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

	"weed/internal/outage"
	"weed/topology"
)

// A leader notices older files of a volume with one copy by how far its log went before. In `weed server` it stops together with
// the volume server, so it keeps that in a file. It changes with every put, which is too often for Raft. Logs only grow: a file
// that is outdated or lost costs a warning, and nothing else.

const (
	extentsName   = "extents"
	extentsPulses = 12 // between two writes
)

type extentsFile struct {
	Cluster string
	Volumes []topology.Reached
}

var extentsNotKept = outage.Kind{Began: "the lengths of volumes are not kept: after a restart older files may go unnoticed"}

// recallExtents hands the topology what an earlier term of this master has kept.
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
	name := filepath.Join(rc.term.Cfg.MetaDir, extentsName)
	if err := os.WriteFile(name+".tmp", content.Bytes(), 0o600); err != nil {
		return err
	}
	return os.Rename(name+".tmp", name)
}
