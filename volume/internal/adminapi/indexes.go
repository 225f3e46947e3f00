package adminapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/volume/internal/core"
)

// maxIndexKeyBytes is the longest JSON of a key with a volume of its own.
const maxIndexKeyBytes = 40

// postIndexes serves wire.PathVolumeIndexes.
func (s *handler) postIndexes(ctx *fasthttp.RequestCtx) {
	body, err := httpx.ReadBody(ctx, s.cfg.Budget, wire.MaxIndexKeys*maxIndexKeyBytes)
	if err != nil {
		s.fail(ctx, err)
		return
	}
	defer body.Release()
	asked, missing := wire.IndexKeys{}, wire.IndexKeys{}
	if err := json.Unmarshal(body.Bytes, &asked); err != nil {
		s.fail(ctx, fmt.Errorf("%w: the keys are not the expected JSON: %w", core.ErrParameter, err))
		return
	}
	for id, keys := range asked {
		v, err := s.node.Volume(blob.VolumeID(id))
		if err != nil || !s.isSound(v) || len(keys) == 0 && !s.hasEnds(v) {
			continue
		}
		missing[id] = slices.DeleteFunc(keys, func(key uint64) bool {
			_, live := v.OffsetOf(blob.Key(key))
			return live
		})
	}
	httpx.JSON(ctx, fasthttp.StatusOK, missing)
}

// isSound reports whether a copy is in sync, and nothing is known against its records. It does not touch the disk.
func (s *handler) isSound(v *replica.Volume) bool {
	_, unsettled := s.node.SettledEnd(v)
	return unsettled == nil && v.ReadOnly()&(storage.CauseDamaged|storage.CauseDisk) == 0 && !v.HasMarks() && !v.HasGaps() && !v.LostEnd() &&
		!v.HasSuspects() && s.cfg.Scrubber.CountDamaged(v) == 0
}

func (s *handler) hasEnds(v *replica.Volume) bool {
	err := v.CheckEnds()
	if errors.Is(err, storage.ErrCorrupt) {
		s.cfg.Scrubber.Order(v.ID()) // which reports the damage from then on
	}
	return err == nil
}
