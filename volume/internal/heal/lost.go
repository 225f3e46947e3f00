package heal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/replica"
	"weed/replication"
	"weed/storage"
	"weed/storage/record"
	"weed/storage/upkeep"
	"weed/volume/internal/core"
)

// This file is about blobs that no member has intact.

// IsLost reports whether the record at an offset is damaged on a disk that works, and no other member has it either.
// A fragment is lost only if all other columns respond, and can't give it.
func (h *Healer) IsLost(v *replica.Volume, offset int64) bool {
	found, err := v.SalvageFile(offset, make([]byte, record.MarkSize))
	end, unsettled := h.node.SettledEnd(v)
	return err == nil && unsettled == nil && len(found) > 0 && errors.Is(h.Repair(v, found[0], end), core.ErrNoIntactCopy)
}

// DeleteLost deletes a blob that is too damaged for a normal deletion. It returns damage, the error of that deletion, unless the blob is lost.
// Any cookie counts if no copy is missing, and none can read the blob's cookie.
func (h *Healer) DeleteLost(v *replica.Volume, p *blob.Path, damage error) error {
	offset, live := v.OffsetOf(p.Key)
	if !live || !h.IsLost(v, offset) {
		return damage
	}
	copies := []upkeep.Source{ownLog(v)}
	for _, other := range h.node.OthersOf(v.ID()) {
		copies = append(copies, h.node.LogOf(other, v))
	}
	var cookies []blob.Cookie
	refusal := damage
	for _, from := range copies {
		var head [record.HeaderSize]byte
		err := from(head[:], offset)
		if got := record.ParseHeader(head[:]); err == nil && got.Cookie != record.UnknownCookie {
			if cookies = append(cookies, got.Cookie); got.Key == p.Key { // else the cookie may be damaged, too
				refusal = storage.ErrNotFound
			}
		}
	}
	if !slices.Contains(cookies, p.Cookie) && (len(cookies) > 0 || len(copies) < v.Placement().Copies()) {
		return refusal
	}
	return v.GiveUp(&storage.LiveNeedle{Needle: storage.Needle{Key: p.Key}, Offset: offset})
}

func ownLog(v *replica.Volume) upkeep.Source {
	return func(p []byte, offset int64) error {
		_, err := v.ReadFile(offset, p)
		return err
	}
}

// RepairFromOrphan repairs what it can from the copy on a server that is no member. It reports whether the volume may still need that copy.
func (h *Healer) RepairFromOrphan(v *replica.Volume, server replication.Server) (needed bool) {
	all, needed := h.scrub.Damage(v)
	end, err := h.node.SettledEnd(v)
	if !needed || err != nil {
		return needed
	}
	address, repaired := h.node.AddressOf(server), false
	for _, d := range all {
		err := h.mendFromOld(v, d, end, address, h.node.OrphanLogOf(address, v))
		if repaired = repaired || err == nil; err != nil && !errors.Is(err, upkeep.ErrUnfit) {
			break // each further record would wait for that server
		}
	}
	if repaired {
		h.scrub.Order(v.ID())
		h.wakeOthers(v)
	}
	_, needed = h.scrub.Damage(v)
	return needed
}

// wakeOthers has the other members fetch what this copy has got back. Otherwise they would ask only after their pause.
func (h *Healer) wakeOthers(v *replica.Volume) {
	ctx, cancel := context.WithTimeout(context.Background(), core.FetchTimeout)
	defer cancel()
	for _, other := range h.node.OthersOf(v.ID()) {
		_ = h.node.Client.PostJSON(ctx, other, fmt.Sprint(wire.PathVolumeScrub, "?volumeId=", v.ID()), struct{}{}, nil)
	}
}

// mendFromOldFiles tries the earlier copies that this server has kept of a volume.
func (h *Healer) mendFromOldFiles(v *replica.Volume, d storage.Damage, end int64) (repaired bool) {
	files := h.node.OldLogs(v.ID())
	if v.HasAside() {
		files = append(files, v.OpenAsides()...)
	}
	for _, f := range files {
		repaired = repaired || h.mendFromOld(v, d, end, f.Name(), func(p []byte, offset int64) error { return record.ReadFull(f, p, offset) }) == nil
		_ = f.Close() // it was only read
	}
	return repaired
}

// mendFromOld is mend for a copy that may have another log. The record's sum proves that it has the very same write.
func (h *Healer) mendFromOld(v *replica.Volume, d storage.Damage, end int64, name string, from upkeep.Source) error {
	row, known := v.RowAt(d.Offset)
	if d.Sum = cmp.Or(d.Sum, row.Sum.CRC()); !known || d.Sum == 0 {
		return upkeep.ErrUnfit
	}
	return h.mend(v, d, end, name, from)
}
