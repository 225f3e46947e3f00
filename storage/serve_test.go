package storage_test

import (
	"weed/replica"
	"weed/replication"
	"weed/storage"
)

func init() {
	storage.Serve = func(v *storage.Volume, d storage.Decider) storage.Writer {
		if d == nil {
			return writer{replica.Serve(v)}
		}
		return writer{replica.ServeUnder(decider{d}, d.Failed, v)}
	}
}

// writer gives a replica.Volume the words of the tests.
type writer struct{ *replica.Volume }

func (w writer) Write(offset int64, b []byte) error {
	return w.Do(&replication.Effect{Kind: replication.EffectWrite, Offset: offset, Bytes: b})
}

func (w writer) Truncate(to int64) error {
	return w.Do(&replication.Effect{Kind: replication.EffectCut, Offset: to})
}

func (w writer) Reset(o storage.Origin) error {
	return w.Do(&replication.Effect{Kind: replication.EffectReset, Origin: replication.Origin(o)})
}

func (w writer) Publish(to int64) {
	_ = w.Do(&replication.Effect{Kind: replication.EffectCommit, Offset: to}) // it can't fail
}

// decider lets a storage.Decider decide.
type decider struct{ d storage.Decider }

func (d decider) Accepts(puts bool) error           { return d.d.Accepts(puts) }
func (d decider) Sync(int64)                        {}
func (d decider) MayCompact(floor int64) error      { return d.d.Compactable(floor) }
func (d decider) Compacted(o replication.Origin)    { d.d.Compacted(storage.Origin(o)) }
func (d decider) Readable(replication.Instant) bool { return d.d.Current() }

func (d decider) Propose(int64, bool, replication.Instant) (int64, []replication.Effect, error) {
	d.d.Appended()
	return 0, nil, nil
}

func (d decider) AllPersisted(replication.Instant) []replication.Effect {
	d.d.Persisted()
	return nil
}

func (d decider) Idle() []replication.Effect {
	d.d.Idle()
	return nil
}
