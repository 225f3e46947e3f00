package recovery

import (
	"fmt"
	"math"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

// What a backup must leave of the sequences. They never fall, and a restore skips up to half of the rest.
const (
	// A cluster that has taken over the highest possible key has 16 times as many keys.
	minKeysLeft    = 1 << 36
	minVolumesLeft = 8 * SkippedVolumes
)

// CheckSequences refuses the records of a backup after which a cluster would soon accept no writes.
func CheckSequences(old *wire.Records) error {
	switch {
	case blob.Key(old.LastKey) > state.MaxKey-minKeysLeft:
		return fmt.Errorf("%w: the last key %d would leave this cluster too few keys for new blobs", state.ErrMalformed, old.LastKey)
	case old.LastVolumeID > math.MaxUint32-minVolumesLeft:
		return fmt.Errorf("%w: the last volume id %d would leave this cluster too few ids for new volumes", state.ErrMalformed, old.LastVolumeID)
	}
	return nil
}

// Beyond returns a key and a volume id far above those of a backup. The old cluster has gone on after the backup, and clients still have those fids.
func Beyond(old *wire.Records) (blob.Key, blob.VolumeID) {
	key := min(blob.Key(old.LastKey), state.MaxKey)
	return key + blob.Key(Skip(SkippedKeys, uint64(state.MaxKey-key))),
		blob.VolumeID(old.LastVolumeID) + blob.VolumeID(Skip(SkippedVolumes, uint64(math.MaxUint32-old.LastVolumeID)))
}

// Follow makes this cluster assign only keys and volume ids beyond those of a backup.
func (rc *Controller) Follow(old *wire.Records) error {
	if err := CheckSequences(old); err != nil {
		return err
	}
	if err := rc.refuseHeir(); err != nil {
		return err
	}
	key, id := Beyond(old)
	if _, err := node.Propose(rc.term.Ctx, rc.term.Store, state.RaiseVolumeID(id)); err != nil {
		return err
	}
	if err := rc.refuseHeir(); err != nil { // the cluster could inherit until now
		return err
	}
	return rc.keys.Raise(key)
}

// IsAccepted reports whether the masters have taken over a store because their operator has named that store.
func (rc *Controller) IsAccepted() bool {
	line := rc.term.Lineage.Inherited()
	return line != 0 && line == rc.term.Cfg.AcceptStore
}

// refuseHeir keeps a restored copy from having the id of a store whose servers still exist, unless the operator has asked for that.
func (rc *Controller) refuseHeir() error {
	if line := rc.term.Lineage.Inherited(); line != 0 && !rc.IsAccepted() {
		return fmt.Errorf("%w: these masters have taken over the store %s, and a restore needs a new store", node.ErrRefused, line)
	}
	return nil
}
