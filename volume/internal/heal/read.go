package heal

import (
	"errors"
	"log/slog"

	"weed/internal/blob"
	"weed/internal/task/outage"
	"weed/replica"
	"weed/storage"
	"weed/volume/internal/core"
)

// damagedPlace is a record of a volume that is here.
type damagedPlace struct {
	volume blob.VolumeID
	offset int64
}

var notHealed = outage.Kind{Began: "a blob is damaged, and is not repaired", Level: slog.LevelError}

// HealAfter repairs the damage that made an operation on a blob fail. Damage may also look like a wrong cookie. It reports
// whether to retry the operation.
func (h *Healer) HealAfter(v *replica.Volume, p *blob.Path, err error) bool {
	switch {
	case err == nil:
		return false
	case core.IsDamage(err):
		return h.Heal(v, p.Key)
	case errors.Is(err, storage.ErrNotFound) || errors.Is(err, storage.ErrCookie):
		return h.healCookie(v, p)
	}
	return false
}

// Heal repairs a blob that a read found damaged. It reports whether the blob is to be read again.
func (h *Healer) Heal(v *replica.Volume, key blob.Key) bool {
	offset, ok := v.OffsetOf(key)
	if !ok || h.node.Store.Member(v.ID()) == nil {
		return false
	}
	lock := &h.healing[(uint64(v.ID())<<32+uint64(offset)/8)%uint64(len(h.healing))]
	first := lock.TryLock()
	if !first {
		lock.Lock()
	}
	defer lock.Unlock()
	if !first {
		return true // another read has just done what can be done
	}
	h.scrub.NoteFound()
	end, err := h.node.SettledEnd(v)
	if err == nil {
		err = h.Repair(v, storage.Damage{Offset: offset}, end)
	}
	h.node.Troubles.Note(&notHealed, damagedPlace{v.ID(), offset}, err, "volume", v.ID(), "offset", offset)
	return err == nil
}

// NoteFailedRead records that a read of a blob has failed for damage that remains.
func (h *Healer) NoteFailedRead(v *replica.Volume, key blob.Key, replicated bool) {
	if h.scrub.NoteDamaged(v, key) && !replicated { // with other copies heal has counted it
		h.scrub.NoteFound()
	}
}
