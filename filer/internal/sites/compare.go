package sites

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/filer/objects"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	comparedAtOnce = 4 // ranges, so that the distance between the sites does not count
	namedKeys      = 20
	shownKeyBytes  = 200
	// A key that has waited so long is not on its way. A comparison names it.
	overdue = time.Minute
)

// difference is a key whose digests differed at the moments when the two sites were read.
type difference struct {
	objects.KeySum
	atHome, atMirror bool
}

// differences compares the keys from <= key < to. own are all of them at the home.
func (b *bucket) differences(ctx context.Context, p peer, from, to string, deep bool, own []objects.KeySum, visit func([]difference) error) error {
	c := call{Op: opSums, Bucket: b.name, From: from, To: to, Deep: deep, List: len(own) < 2}
	a, err := b.ask(ctx, p, &c, nil)
	defer func() { a.free() }()
	if err != nil || a.Next == "" && a.Sum == sumOf(own) {
		return err
	}
	left := make(map[string]objects.KeySum, len(own))
	for _, k := range own {
		left[k.Key] = k
	}
	for listed := c.List; ; listed = false {
		if !listed {
			next := c
			next.List = true
			a.free()
			if a, err = b.ask(ctx, p, &next, nil); err != nil {
				return err
			}
		}
		var found []difference
		for _, theirs := range a.Sums {
			if ours, has := left[theirs.Key]; !has || ours.Sum != theirs.Sum {
				found = append(found, difference{objects.KeySum{Key: theirs.Key, Bytes: ours.Bytes}, has, true})
			}
			delete(left, theirs.Key)
		}
		if a.Next == "" {
			for _, key := range slices.Sorted(maps.Keys(left)) {
				found = append(found, difference{left[key], true, false})
			}
			return visit(found)
		}
		if a.Next <= c.From {
			return errMalformed
		}
		if c.From = a.Next; len(found) > 0 {
			if err := visit(found); err != nil {
				return err
			}
		}
	}
}

// compare visits the differences of the whole bucket, and returns the number of its keys. visit is not called concurrently.
func (b *bucket) compare(ctx context.Context, p peer, deep bool, visit func([]difference) error) (keys int64, _ error) {
	var mu sync.Mutex
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(comparedAtOnce)
	for next, more := "", true; more; more = next != "" {
		from := next
		own, to, err := b.Sums(ctx, from, "", deep)
		if err != nil {
			return 0, cmp.Or(group.Wait(), err)
		}
		keys, next = keys+int64(len(own)), to
		group.Go(func() error {
			return b.differences(ctx, p, from, to, deep, own, func(found []difference) error {
				mu.Lock()
				defer mu.Unlock()
				return visit(found)
			})
		})
	}
	return keys, group.Wait()
}

func (o *offer) count(found []difference) {
	for _, d := range found {
		n, verb := &o.Changed, "changes "
		if !d.atHome {
			n, verb = &o.Removed, "removes "
		} else if !d.atMirror {
			n, verb = &o.Added, "adds "
		}
		if *n++; *n <= namedKeys/3 {
			o.Examples = append(o.Examples, verb+shortKey(d.Key))
		}
	}
}

func (b *bucket) markAll(ctx context.Context, term string, found []difference, cause objects.Cause) error {
	for some := range slices.Chunk(found, marksAtOnce) {
		r := objects.Record{Term: term}
		for _, d := range some {
			r.Found = append(r.Found, objects.Mark{Key: d.Key, Bytes: d.Bytes, Cause: cause})
		}
		if _, err := b.Commit(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// search does one step of the comparison with which a term begins: it marks the keys of one range that differ, and saves its position.
// That finds existing objects, and what differs after a promotion or a restore. Later changes mark their keys themselves.
func (s *session) search(ctx context.Context) (done bool, err error) {
	n, err := s.notes(ctx, s.site.Term)
	p, _ := get[progress](n, noteProgress)
	if err != nil || !p.Compared.IsZero() {
		return err == nil, err
	}
	if p.Began.IsZero() {
		p.Began = s.Now()
	}
	own, to, err := s.Sums(ctx, string(p.Position), "", false)
	if err == nil {
		err = s.differences(ctx, s.peer, string(p.Position), to, false, own, func(found []difference) error {
			return s.markAll(ctx, n.term, found, objects.Differs)
		})
	}
	if err != nil {
		return false, err
	}
	if p.Position = []byte(to); to == "" {
		p.Compared = s.Now()
	}
	_, err = s.Commit(ctx, objects.Record{Term: n.term, Notes: []objects.Note{put(n, noteProgress, p)}})
	return to == "" && err == nil, err
}

// verify compares a home with its mirror while both are written, and stores the outcome.
func (b *bucket) verify(ctx context.Context, p peer, deep, fix bool) wire.SiteProof {
	v := &verifier{bucket: b, peer: p, deep: deep, fix: fix, proof: wire.SiteProof{Bucket: b.name, At: b.Now(), AsOf: b.Now()}}
	if v.proof.Failure = textOf(v.run(ctx)); v.proof.Failure == "" {
		_ = save(ctx, b, v.term, noteProof, v.proof) // the caller has the outcome anyway
	}
	return v.proof
}

type verifier struct {
	*bucket
	peer      peer
	deep, fix bool
	term      string
	proof     wire.SiteProof
}

func (v *verifier) run(ctx context.Context) (err error) {
	for try := range 5 { // settings have no mark, and take a moment
		if try > 0 && !pause.For(ctx, reviewEvery) {
			return ctx.Err()
		}
		in, err := v.read(ctx)
		if err != nil {
			return err
		}
		a, err := v.ask(ctx, v.peer, &call{Op: opLook, Bucket: v.name}, nil)
		if err != nil {
			return err
		}
		if v.term = in.Site.Term; a.Site.Role != objects.Mirror {
			return fmt.Errorf("%s has no mirror of the bucket yet: site.status says why", in.Site.Peer)
		}
		if v.proof.Settings = in.SharedSum() != a.Sum; !v.proof.Settings || a.Site.Term != v.term {
			break
		}
	}
	v.proof.Keys, err = v.compare(ctx, v.peer, v.deep, func(found []difference) error { return v.judge(ctx, found) })
	return err
}

// judge tells keys that differ from keys that were changed during the comparison.
func (v *verifier) judge(ctx context.Context, found []difference) error {
	errs, marks, differs := make([]error, len(found)), make([]*objects.Mark, len(found)), make([]bool, len(found))
	each(len(found), func(i int) { marks[i], differs[i], errs[i] = v.recheck(ctx, found[i].Key) })
	var sure []difference
	for i, m := range marks {
		if m != nil && m.Cause == objects.Changed && v.proof.At.Sub(m.Since) < overdue {
			if v.proof.Waiting++; m.Since.Before(v.proof.AsOf) {
				v.proof.AsOf = m.Since
			}
		} else if m != nil || differs[i] {
			if v.proof.Differing++; len(v.proof.Named) < namedKeys {
				v.proof.Named = append(v.proof.Named, shortKey(found[i].Key))
			}
			sure = append(sure, found[i])
		}
	}
	if err := cmp.Or(errs...); err != nil || !v.fix {
		return err
	}
	if v.deep {
		return v.markAll(ctx, v.term, sure, objects.Damaged)
	}
	return v.markAll(ctx, v.term, sure, objects.Differs)
}

// recheck returns the mark of a key, or else whether it differs. A key differs only if it does twice, with the same digest at the home
// and without a mark before, between and after.
func (v *verifier) recheck(ctx context.Context, key string) (m *objects.Mark, differs bool, err error) {
	var last []objects.KeySum
	for round, same := 0, 0; ; round++ {
		if m, err = v.MarkOf(ctx, key); m != nil || err != nil || same == 2 || round == 5 { // what can't be read never has the same digest
			return m, true, err
		}
		own, _, err := v.Sums(ctx, key, key+"\x00", v.deep)
		if differs = false; err == nil {
			err = v.differences(ctx, v.peer, key, key+"\x00", v.deep, own, func(found []difference) error { differs = len(found) > 0; return nil })
		}
		if err != nil || !differs {
			return nil, false, err
		}
		if !slices.Equal(own, last) {
			same = 0
		}
		last, same = own, same+1
	}
}
