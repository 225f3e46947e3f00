package keyring

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"weed/internal/wire"
	"weed/s3/access"
)

// Owners, ACLs and folders with ${aws:userid} hold ids, so a mirrored user needs the id that it has at its home. The home shares its
// traces, and the mirror copies from them into its own traces. So the ids stay after a promotion, and every release reads them.

// sharedTraces returns the traces without their tombstones. It returns at least one record, which tells the mirror that the home has
// sent its traces. Release 0.4.0 sends none.
func sharedTraces(all traces) []wire.S3Key {
	shared := []wire.S3Key{}
	for _, record := range slices.Sorted(maps.Keys(all)) {
		t := trace{suffixes: maps.Clone(all[record].suffixes)}
		maps.DeleteFunc(t.suffixes, func(_, suffix string) bool { return isTombstone(suffix) })
		shared = append(shared, wire.S3Key{AccessKey: record, Actions: t.actions()})
	}
	if len(shared) == 0 {
		record, _ := placeOf("")
		shared = append(shared, wire.S3Key{AccessKey: record})
	}
	return shared
}

// cutTraces separates the traces from the other records that a site has shared. It leaves out what is no valid suffix.
func cutTraces(shared []wire.S3Key) (records []wire.S3Key, theirs traces) {
	theirs = tracesAmong(shared)
	for _, t := range theirs {
		maps.DeleteFunc(t.suffixes, func(_, suffix string) bool { return suffix != "" && access.NameOf("a"+access.SuffixMark+suffix) != "a" })
	}
	return slices.DeleteFunc(slices.Clone(shared), func(k wire.S3Key) bool { return wire.IsRetired(k.AccessKey) }), theirs
}

// ForOlderSite removes from the result of Share what a site with release 0.4.0 would misread. That site would give a user with a
// suffix the id of an earlier user, and would let a key outlive its parent. withheld names those users and keys.
func (r *Ring) ForOlderSite(shared []wire.S3Key) (kept []wire.S3Key, withheld []string) {
	records, ours := cutTraces(shared)
	return slices.DeleteFunc(records, func(record wire.S3Key) bool {
		k := Key{AccessKey: record.AccessKey, Identity: record.Identity}
		k.readFields(record.Actions)
		misread := k.rank() >= userRank && ours.id(k.Identity) != k.Identity || k.Parent != ""
		if misread {
			withheld = append(withheld, k.AccessKey)
		}
		return misread
	}), withheld
}

// takeIDs gives the names of the mirrored users the ids that they have at their home. It also retires the names that the home has
// retired, so that a user who is created here after a promotion gets no id from the home's past.
func (f *following) takeIDs(ctx context.Context, theirs traces, names []string) (failure error) {
	wanted := map[string]map[string]string{} // suffixes by record and hash
	for i := range retiredRecords {
		wanted[traceName(byte(i))] = map[string]string{}
	}
	for _, name := range names {
		record, hash := placeOf(User.record(name))
		wanted[record][hash] = theirs[record].suffix(hash)
	}
	for _, record := range slices.Sorted(maps.Keys(wanted)) {
		if len(wanted[record])+len(theirs[record].suffixes) == 0 {
			continue
		}
		failure = cmp.Or(failure, f.change(ctx, func(now *wire.S3Keys) error {
			own := readTraces(now)[record]
			next := own.merged(now, record, theirs[record], wanted[record])
			if maps.Equal(own.suffixes, next.suffixes) {
				return nil
			}
			return f.putTrace(ctx, now, record, next)
		}))
	}
	return failure
}

// merged returns the trace with the wanted suffixes, and with a suffix for each unused name that theirs has retired.
func (t trace) merged(now *wire.S3Keys, record string, theirs trace, wanted map[string]string) trace {
	if theirs.suffixes[otherNames] != "" && t.suffixes[otherNames] == "" {
		t.suffixes = t.compacted(now, record)
	}
	changes := func() map[string]string {
		all := maps.Clone(wanted)
		maps.DeleteFunc(all, func(hash, suffix string) bool { return t.suffix(hash) == suffix })
		var held map[string]bool
		for hash, suffix := range theirs.suffixes {
			if _, isWanted := wanted[hash]; isWanted || suffix == "" || t.suffix(hash) != "" {
				continue
			}
			if held == nil {
				held = heldHashes(now, record)
			}
			if !held[hash] {
				all[hash] = drawSuffix()
			}
		}
		return all
	}
	if n := len(changes()); n > 0 {
		t = t.withSpace(now, record, n) // a compaction retires all unused names, so the changes are computed again
		maps.Copy(t.suffixes, changes())
	}
	return t
}
