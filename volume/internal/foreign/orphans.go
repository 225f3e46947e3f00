package foreign

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weed/client"
	"weed/internal/wire"
	"weed/replica"
	"weed/replication"
	"weed/storage"
	"weed/volume/internal/core"
)

const (
	// sampleBytes is how much of two logs is compared, to see whether they are logs of the same volume.
	sampleBytes = 4096
	// reclaimWait is how long a command waits for a reclaim, before it reports that the reclaim still runs.
	reclaimWait = 4 * time.Second
	// resultLasts is how long the end of a reclaim may be reported. A later command compares the copies again.
	resultLasts = 30 * time.Second
)

// Describe returns the state of a copy's log.
func Describe(v *replica.Volume) wire.OrphanLog {
	history, cluster := v.StoredHistory()
	log := wire.OrphanLog{Length: v.LogLength(), Origin: wire.Origin(v.Origin()), Cluster: cluster}
	for _, era := range history {
		log.History = append(log.History, wire.Era(era))
	}
	return log
}

// divergence returns the offset up to which two logs are equal. It is only a guess unless sure is set.
func divergence(own, theirs *wire.OrphanLog) (offset int64, sure bool) {
	history := func(log *wire.OrphanLog) (h replication.History) {
		for _, era := range log.History {
			h = append(h, replication.Era(era))
		}
		return h
	}
	sure = slices.ContainsFunc(own.History, func(era wire.Era) bool { return slices.Contains(theirs.History, era) })
	switch offset = min(own.Length, theirs.Length); {
	case sure:
		offset = replication.Divergence(history(own), own.Length, history(theirs), theirs.Length)
	case len(own.History) > 0 && len(theirs.History) > 0:
		// A history forgets eras without records. If the volume had records before its first era, that era may be another in each log.
		offset = min(offset, own.History[0].Start)
	}
	// The origin has a checksum of all that is below its floor. But a volume that went on from a half-filled copy has other records there.
	if own.Origin == theirs.Origin && min(own.Length, theirs.Length) >= theirs.Origin.Floor && !sure {
		offset = max(offset, theirs.Origin.Floor)
	}
	return offset, sure
}

// fileOffset returns where a file has an offset of its log. A compaction has moved the records below its floor, so for those it returns 0.
func fileOffset(o wire.Origin, offset int64) int64 {
	if offset < o.Floor {
		return 0
	}
	return offset - o.Skipped
}

// comparison is what a primary has found out about an orphan replica.
type comparison struct {
	verdict wire.OrphanVerdict
	records *otherCopy // nil if none of them can be missing here
	// The files may differ from these offsets on. own is an offset in the file of this generation.
	theirs, own int64
	generation  wire.Origin
}

// Compare says what an orphan replica of a volume holds. It reads only a few records. This server must lead the volume.
func (ps *Preparations) Compare(v *replica.Volume, order wire.CompareOrphan) (wire.OrphanStatus, error) {
	c, err := ps.compare(v, order)
	return wire.OrphanStatus{Verdict: c.verdict}, err
}

func (ps *Preparations) compare(v *replica.Volume, order wire.CompareOrphan) (c comparison, err error) {
	if !v.Leads() {
		return c, replication.ErrNotPrimary
	}
	ctx, cancel := context.WithTimeout(ps.ctx, core.FetchTimeout)
	defer cancel()
	address, query := ps.node.AddressOf(replication.Server(order.Server)), wire.CopyQuery(order.Server, uint32(v.ID()))
	var theirs wire.OrphanLog
	if err := ps.node.Client.GetJSON(ctx, address, wire.PathOrphan+query, &theirs); errors.Is(err, client.ErrNotFound) {
		return c, nil // an older server, or the copy is gone
	} else if err != nil {
		return c, fmt.Errorf("%w: %w", storage.ErrWait, err)
	}
	own := Describe(v)
	offset, sure := divergence(&own, &theirs)
	ours := theirs.Cluster != "" && theirs.Cluster == ps.node.Cluster()
	records := &otherCopy{ps, address, wire.PathOrphanRecords + query}
	c.theirs, c.own = fileOffset(theirs.Origin, offset), fileOffset(own.Origin, max(offset, own.Origin.Floor))
	if own.Origin == theirs.Origin && offset < min(own.Origin.Floor, theirs.Length) { // the volume's own deletions may be below the floor
		c.own = 0
	}
	c.generation = own.Origin
	switch {
	case own.Origin != theirs.Origin:
		// No bytes can be compared, and all histories begin alike. So a copy that was a member in another store is left alone.
		if ps.isOfOtherStore(theirs.Cluster) {
			return comparison{verdict: wire.OrphanUnrelated}, nil
		}
	case sure && ours:
		if beginsOtherwise(v, records, offset-own.Origin.Skipped) {
			return comparison{verdict: wire.OrphanUnrelated}, nil
		}
	default:
		// The histories may be alike by chance, or be missing. The bytes decide.
		end, isNewCopy := offset-own.Origin.Skipped, sure && theirs.Cluster == ""
		sure, err = sameBefore(v, records, end)
		isRelated := sure
		if err == nil && !sure && isNewCopy { // it has marks where this copy is damaged, and that may be at the end
			isRelated, err = sameBefore(v, records, min(end, replication.LogStart+sampleBytes))
		}
		if err != nil {
			return c, nil //nolint:nilerr // a copy that can't be read has no verdict, and may still be repaired by its primary
		} else if !isRelated {
			return comparison{verdict: wire.OrphanUnrelated}, nil
		}
	}
	// A failed write may be left at the end of a log. It was never acknowledged, so the volume does not lack it.
	ahead := offset < theirs.Length && (order.Short || offset < theirs.Origin.Floor)
	if sure && offset < theirs.Length && !ahead {
		if err := ps.node.Client.GetJSON(ctx, address, fmt.Sprint(wire.PathOrphan, query, "&after=", c.theirs), &theirs); err != nil {
			return c, fmt.Errorf("%w: %w", storage.ErrWait, err)
		}
		ahead = theirs.Committed
	}
	if own.Origin != theirs.Origin {
		if other, err := ps.isOtherVolume(v, address, wire.PathOrphan+query, sure && ahead || !sure && theirs.Length > own.Length); err != nil {
			return c, fmt.Errorf("%w: %w", storage.ErrWait, err)
		} else if other {
			return comparison{verdict: wire.OrphanUnrelated}, nil
		}
	}
	switch {
	case !sure: // offsets mean nothing, so a reclaim has to compare all records
		return comparison{verdict: wire.OrphanUnproven, records: records, generation: own.Origin}, nil
	case ahead:
		c.verdict, c.records = wire.OrphanAhead, records
	case ours:
		c.verdict = wire.OrphanSuperseded
	default:
		c.verdict = wire.OrphanUnproven
	}
	return c, nil
}

// Reclaim appends the records of an orphan replica that the volume lacks, or has in an older form. The status is Running until a pass
// finds nothing to add while this server leads. All members then have what the earlier passes added.
func (ps *Preparations) Reclaim(v *replica.Volume, order wire.CompareOrphan) (wire.OrphanStatus, error) {
	c, err := ps.compare(v, order)
	if errors.Is(err, replication.ErrNotPrimary) { // a pass that has added records is followed by a new epoch
		return wire.OrphanStatus{Running: true}, nil
	}
	if err != nil || c.records == nil {
		return wire.OrphanStatus{Verdict: c.verdict}, err
	}
	p := ps.begin(v, func(p *Preparation) error { return ps.reclaim(v, &c, order.Server, p) })
	select {
	case <-p.done:
		ps.open.CompareAndDelete(v.ID(), p)
	case <-time.After(reclaimWait):
		return wire.OrphanStatus{Verdict: c.verdict, Running: true}, nil
	}
	if p.err != nil && !errors.Is(p.err, storage.ErrWait) {
		return wire.OrphanStatus{}, p.err
	}
	return wire.OrphanStatus{Verdict: c.verdict, Running: p.reclaimed != order.Server || time.Since(p.ended) > resultLasts}, nil
}

// reclaim is one pass.
func (ps *Preparations) reclaim(v *replica.Volume, c *comparison, server string, p *Preparation) (err error) {
	a, err := v.NewAdditions()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.Close()) }()
	if wire.Origin(v.Origin()) != c.generation {
		return storage.ErrWait // compacted just now
	}
	if err := a.MergeFrom(ps.ctx, c.records, c.theirs, c.own, &p.steps); err != nil {
		return fmt.Errorf("read the copy on %s: %w", c.records.address, err)
	}
	if a.Records == 0 {
		p.reclaimed, p.ended = server, time.Now()
		return nil
	}
	ps.node.Log.Warn("a volume takes back records that only an orphan replica had", "volume", v.ID(), "from", c.records.address, "records", a.Records)
	return ps.node.Store.Extend(v.ID(), a)
}
