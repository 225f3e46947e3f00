package importer

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
)

// MaxWorkers is the most keys that a run works on at once.
const MaxWorkers = 256

// A pass goes through the keys of a bucket on both sides.
type pass struct {
	*bucket
	deep     bool // asks the source about each version: a listing does not show all changes
	compares bool // changes nothing, and takes work for a change of the source

	workers *errgroup.Group
	held    *semaphore.Weighted // versions in the workers' hands
	inWork  sync.Map            // from the key of each worker to a channel that is closed when that worker ends
}

func (p *pass) run(ctx context.Context) error {
	p.held = semaphore.NewWeighted(maxVersions)
	steps := []func(context.Context) error{func(ctx context.Context) error { return p.join(ctx, p.listed(ctx, ""), p.handListed) }, p.hidden, p.unlisted}
	if p.compares && p.settings.versioned() {
		steps = append(steps, p.witness)
	}
	for _, produce := range steps { // one after the other, so no key has two workers
		var working context.Context
		p.workers, working = errgroup.WithContext(ctx)
		p.workers.SetLimit(p.Workers)
		err := produce(working)
		if err := cmp.Or(p.workers.Wait(), err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// join calls hand with both sides' versions of each key that a listing of the source or the cluster has.
func (p *pass) join(ctx context.Context, listed iter.Seq2[[]version, error], hand func(ctx context.Context, there, here []version) error) error {
	nextHere, stop := iter.Pull2(byKey(ahead(p.stored(ctx, ""))))
	defer stop()
	here, err, _ := nextHere()
	// catchUp hands out the keys before one that only the cluster has, and returns the cluster's versions of that key. "" is after all keys.
	catchUp := func(key string) (same []version) {
		for ; err == nil && here != nil && (key == "" || here[0].Key <= key); here, err, _ = nextHere() {
			if here[0].Key == key {
				same = here
			} else if failure := hand(ctx, nil, here); failure != nil {
				err = failure
				break
			}
		}
		return same
	}
	last := ""
	for there, failure := range byKey(ahead(listed)) {
		var same []version
		switch {
		case failure != nil:
			return failure
		case there[0].Key > last:
			last = there[0].Key
			same = catchUp(last)
		default: // not every server lists in the order of bytes
			// A worker may have got this key as one that only the cluster has. Its writes must not overtake the next worker's writes.
			if done, ok := p.inWork.Load(there[0].Key); ok {
				<-done.(chan struct{})
			}
			same, err = ofKey(p.stored(ctx, there[0].Key), there[0].Key)
		}
		if err == nil {
			err = hand(ctx, there, same)
		}
		if err != nil {
			return err
		}
	}
	catchUp("")
	return err
}

// hand gives a key to a worker, unless there is nothing to do.
func (p *pass) hand(ctx context.Context, there, here []version) error {
	if max(len(there), len(here)) > maxVersions {
		p.leaveOut(keyOf(there, here), fmt.Sprintf("it has more than %d versions, and is left out", maxVersions))
		return nil
	}
	if !p.deep && looksDone(there, here) {
		p.count(&p.Tally.Same, len(there))
		return ctx.Err()
	}
	weight := int64(min(len(there)+len(here), maxVersions))
	if err := p.held.Acquire(ctx, weight); err != nil {
		return err
	}
	key, done := keyOf(there, here), make(chan struct{})
	p.inWork.Store(key, done)
	p.workers.Go(func() error {
		defer close(done)
		defer p.inWork.Delete(key)
		defer p.held.Release(weight)
		return p.reconcile(ctx, there, here)
	})
	return nil
}

// unlisted hands out the keys that the operator has named.
func (p *pass) unlisted(ctx context.Context) error {
	for _, key := range p.Unlisted[p.name] {
		if p.Drives.Hide(p.name, key) { // all its versions have come
			continue
		}
		here, err := ofKey(p.stored(ctx, key), key)
		if err != nil {
			return err
		}
		there, err := p.findUnlisted(ctx, key, here)
		if err == nil && len(there)+len(here) > 0 {
			err = p.hand(ctx, there, here)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// leaveOut writes a line about a key that stays different.
func (p *pass) leaveOut(key, text string) {
	p.reported.Store(digestOf(p.nameKey(key)), nil)
	p.Report.Differs(p.nameKey(key), text)
}

func (p *pass) nameKey(key string) string { return fmt.Sprintf("%s, key %q", p.bucket, key) }

func (p *pass) nameVersion(v *version) string {
	if !p.settings.versioned() || v.Modified.IsZero() && v.VersionID == "" { // the second is a question about the current version
		return p.nameKey(v.Key)
	}
	return fmt.Sprintf("%s, version %q", p.nameKey(v.Key), v.Version())
}
