package recovery

import (
	"fmt"
	"math"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

// minKeysLeft is how many keys a backup must leave. Even a cluster that has taken over the highest possible key has 256 times as many.
const minKeysLeft = 1 << 32

// Beyond returns a key and a volume id far above those of a backup. The old cluster has gone on after the backup, and clients still have those fids.
func Beyond(old *wire.Records) (blob.Key, blob.VolumeID) {
	key := min(blob.Key(old.LastKey), state.MaxKey)
	return key + blob.Key(Skip(SkippedKeys, uint64(state.MaxKey-key))),
		blob.VolumeID(old.LastVolumeID) + blob.VolumeID(Skip(SkippedVolumes, uint64(math.MaxUint32-old.LastVolumeID)))
}

// Follow makes this cluster assign only keys and volume ids beyond those of a backup.
func (rc *Controller) Follow(old *wire.Records) error {
	if blob.Key(old.LastKey) > state.MaxKey-minKeysLeft { // the sequence never falls
		return fmt.Errorf("%w: the last key %d would leave this cluster too few keys for new blobs", state.ErrMalformed, old.LastKey)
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

// refuseHeir keeps a restored copy from having the id of a store whose servers still exist.
func (rc *Controller) refuseHeir() error {
	if line := rc.term.Lineage.Inherited(); line != 0 {
		return fmt.Errorf("%w: these masters have taken over the store %s, and a restore needs a new store", node.ErrRefused, line)
	}
	return nil
}
