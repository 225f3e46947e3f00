package replica

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"weed/storage"
)

// saveUnlinked writes the logs again that somebody has deleted while they were open, because closing such a log destroys it. It ends
// the writers of those volumes. The new files stay open in the store.
func (s *Set) saveUnlinked() (failures error) {
	for _, v := range *s.volumes.Load() {
		if v.ReadOnly()&storage.CauseDisk != 0 || !v.Unlinked() {
			continue
		}
		s.cfg.Logger.Warn("the log of a volume was deleted, and is written again before the server stops", "volume", v.ID(), "bytes", v.StoredBytes())
		v.Stop()
		if err := s.writeAgain(v); err != nil {
			failures = errors.Join(failures, fmt.Errorf("this copy of volume %d is lost, because its deleted log can't be written again: %w", v.ID(), err))
		}
	}
	return failures
}

// writeAgain gives new files to a volume whose writer has ended.
func (s *Set) writeAgain(v *Volume) error {
	done, ok := s.beginRewrite(v)
	if !ok {
		return storage.ErrCompacting
	}
	defer done()
	move, err := s.beginMoveInPlace(v)
	if err != nil {
		return err
	}
	if _, err = move.Finish(); err != nil {
		return errors.Join(err, move.Abort())
	}
	return nil
}

func (s *Set) beginMoveInPlace(v *Volume) (*storage.Move, error) {
	dir := slices.IndexFunc(s.Directories(), func(d storage.DirectoryStatus) bool { return path.Clean(d.Path) == v.Directory() })
	if dir < 0 {
		return nil, storage.ErrNoVolume
	}
	return s.BeginMove(v.Volume, dir, storage.Identity{}) // only another directory needs the identity
}
