package master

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
func (t *term) recallExtents() {
	var kept extentsFile
	content, err := os.ReadFile(filepath.Join(t.cfg.MetaDir, extentsName))
	if err == nil {
		err = gob.NewDecoder(bytes.NewReader(content)).Decode(&kept)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.log.Info("the lengths that volumes had before are not known", "error", err)
	} else if kept.Cluster == t.clusterID().String() {
		t.tree.Recall(kept.Volumes)
	}
}

// keepExtents writes the file now and then, and when the term ends.
func (t *term) keepExtents() {
	tick := time.NewTicker(extentsPulses * t.cfg.Pulse)
	defer tick.Stop()
	var written []topology.Reached
	for last := false; !last; {
		select {
		case <-t.ctx.Done():
			last = true
		case <-tick.C:
		}
		if now := t.tree.Reached(); !slices.Equal(now, written) {
			err := t.writeExtents(now)
			if t.troubles.Note(&extentsNotKept, nil, err); err == nil {
				written = now
			}
		}
	}
}

func (t *term) writeExtents(volumes []topology.Reached) error {
	var content bytes.Buffer
	if err := gob.NewEncoder(&content).Encode(extentsFile{t.clusterID().String(), volumes}); err != nil {
		return err
	}
	name := filepath.Join(t.cfg.MetaDir, extentsName)
	if err := os.WriteFile(name+".tmp", content.Bytes(), 0o600); err != nil {
		return err
	}
	return os.Rename(name+".tmp", name)
}
