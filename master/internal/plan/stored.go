package plan

import (
	"cmp"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/state"
)

// indexRowBytes is what a blob takes in the .idx and .crc files of a copy.
const indexRowBytes = 24

// A tally sums up what the volumes take now on the servers of an account.
type tally struct {
	wire.Stored
	account    *space.Account
	auto       map[blob.Placement]state.Scheme // the zero scheme if none fits
	mostWaited uint64
}

func newTally(c *Cluster, account *space.Account) *tally {
	return &tally{Stored: wire.Stored{EncodeAfterSeconds: int64(c.After.Seconds())}, account: account, auto: map[blob.Placement]state.Scheme{}}
}

func (t *tally) count(f *Facts) {
	var bytes uint64
	hasCopy := false
	for i := range f.Members {
		if m := &f.Members[i]; t.account.Has(string(m.Name)) {
			bytes, hasCopy = bytes+m.SizeBytes-min(m.SizeBytes, m.ShardedBytes), hasCopy || m.Reported && m.Code == 0
			t.IndexBytes += indexRowBytes * m.FileCount
		}
	}
	for _, s := range f.Shards {
		if t.account.Has(string(s.On)) {
			bytes += uint64(s.Bytes)
		}
	}
	live, size := f.liveBytes(), f.sizeBytes()
	redundancy := t.add(bytes, uint64(float64(bytes)*float64(size-live)/float64(max(size, 1))), live)
	policy, _ := f.PolicyOf(f.Volume)
	if !hasCopy || !policy.Encodes() || f.Volume.DiskVersion != 3 || f.Members[0].FileCount == 0 {
		return
	}
	if scheme := cmp.Or(policy.Scheme, t.autoScheme(f)); scheme.Data != 0 {
		waits := redundancy - min(redundancy, live*uint64(scheme.Parity)/uint64(scheme.Data))
		t.RedundancyBytes, t.UnencodedBytes = t.RedundancyBytes-waits, t.UnencodedBytes+waits
		if record := f.Volume.Coding(); waits > t.mostWaited && !record.Sealed && !record.Wish.Encodes() {
			t.mostWaited, t.Waiting, t.WaitingPolicy = waits, uint32(f.ID), policy.String()
		}
	}
}

func (t *tally) autoScheme(f *Facts) state.Scheme {
	asked := f.Volume.Asked()
	scheme, known := t.auto[asked]
	if !known {
		scheme = cmp.Or(f.rule().Possible(f.Flag, t.account.Servers())...)
		t.auto[asked] = scheme
	}
	return scheme
}

func (t *tally) countSet(f *SetFacts) {
	var bytes, garbage uint64
	for i := range f.Reports {
		if r := &f.Reports[i]; t.account.Has(r.Server) {
			bytes, garbage = bytes+r.SizeBytes, garbage+r.DeletedByteCount
			t.IndexBytes += indexRowBytes * r.FileCount
		}
	}
	t.add(bytes, garbage, f.DataBytes())
}

// add divides the bytes of a volume's pieces, and returns their redundancy.
func (t *tally) add(bytes, garbage, data uint64) (redundancy uint64) {
	garbage = min(garbage, bytes)
	data = min(data, bytes-garbage)
	redundancy = bytes - garbage - data
	t.GarbageBytes, t.DataBytes, t.RedundancyBytes = t.GarbageBytes+garbage, t.DataBytes+data, t.RedundancyBytes+redundancy
	return redundancy
}
