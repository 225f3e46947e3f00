package replica

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"weed/replication"
	"weed/storage"
)

// AcceptGaps gives the only copy of a volume new files, in which its gaps are lost blobs: see storage.Move.AcceptGaps. The volume has
// another writer afterwards. Only an operator may ask for it.
func (s *Set) AcceptGaps(ctx context.Context, v *Volume) (err error) {
	if err := v.CheckOrdinary(); err != nil { // a rebuild computes what the gaps held
		return err
	}
	if err := v.checkAlone(); err != nil {
		return err
	}
	// The disk may read today what it could not read at the start.
	if v, err = s.Reopen(v.ID()); err != nil || !v.HasGaps() {
		return err
	}
	return s.move(ctx, v, func() (*storage.Move, error) {
		move, err := s.beginMoveInPlace(v)
		if err != nil {
			return nil, err
		}
		return move, move.AcceptGaps()
	}, func(move *storage.Move) (*storage.Volume, error) {
		err := v.checkAlone() // another server may have come back meanwhile
		if err == nil {
			err = v.forkHistory()
		}
		if err != nil {
			same, openErr := s.Store.Reopen(v.ID())
			return same, errors.Join(err, openErr)
		}
		return move.Finish()
	})
}

// checkAlone goes by the stored configuration, because a copy that was just opened does not know its role yet.
func (v *Volume) checkAlone() error {
	kept, err := decodeKept(v.Kept())
	if m := v.Member(); err == nil && m != nil && !slices.Equal(kept.Config.Members, []replication.Server{m.set.cfg.Self}) {
		return fmt.Errorf("%w: another copy of volume %d may have what this copy lacks", storage.ErrReadOnly, v.ID())
	}
	return err
}

// forkHistory lets the log's last era begin at its unknown writes. A former member still has those writes. With the old history its log
// would pass for equal, and the two copies would give different answers. The volume's writer must have ended.
func (v *Volume) forkHistory() error {
	offset, unknown := v.FirstUnknownWrite()
	if !unknown || !v.HasHistory() {
		return nil
	}
	var kept stored
	if err := json.Unmarshal(v.Kept(), &kept); err != nil {
		return err
	}
	fork := replication.Era{Epoch: kept.History.Last().Epoch, Start: offset + v.Origin().Skipped}
	kept.History = append(slices.DeleteFunc(kept.History, func(era replication.Era) bool { return era.Start >= fork.Start }), fork)
	text, err := json.Marshal(kept)
	if err != nil {
		return err
	}
	return v.log.Save(text, false)
}
