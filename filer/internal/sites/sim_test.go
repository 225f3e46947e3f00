package sites

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/bucket/sse"
	"weed/internal/test/seeded"
	"weed/internal/test/thin"
	"weed/internal/wire"
)

// What a schedule has beyond lost, late and repeated calls, crashes and orderly promotions.
const (
	orderly = iota
	forced
	restores
)

// sim drives two sites through one schedule. Each call between them lets other things happen before, during and after it.
type sim struct {
	*rand.Rand
	t         *testing.T
	kind      int
	nodes     [2]*node
	late      []func()
	depth     int
	calm      bool
	writes    int
	snapshots map[*node]store.Store
	// held are the versions that a site has had, by their times. Only a client there, or a restore, may take them away.
	held    map[*node]map[int64]bool
	written map[int64]*node
	deleted map[int64]bool
	broken  error
}

var errLost = errors.New("the call was lost")

func (s *sim) carry(c *call, deliver func(during func()) *answer) (*answer, error) {
	if s.calm || c.Op == opSums { // which changes nothing, and comes from other goroutines
		return deliver(func() {}), nil
	}
	s.interleave()
	fate := s.IntN(12)
	if fate < 3 {
		s.late = append(s.late, func() { deliver(s.interleave) })
	}
	if fate == 0 || fate == 3 {
		return nil, errLost
	}
	a := deliver(s.interleave)
	if s.interleave(); fate == 1 || fate == 4 {
		return nil, errLost
	}
	return a, nil
}

func (s *sim) interleave() {
	if s.depth++; s.depth <= 2 && !s.calm && s.IntN(4) == 0 {
		for range 1 + s.IntN(6) {
			s.step()
		}
	}
	s.depth--
}

func live(n *node) map[int64]bool {
	times := map[int64]bool{}
	for _, v := range n.versions() {
		times[v.Modified.UnixNano()] = true
	}
	return times
}

func (s *sim) write(n *node) {
	before, key := live(n), fmt.Sprint("k", s.IntN(4))
	s.writes++
	content, o := fmt.Sprint("content ", s.writes), objects.Object{}
	if s.IntN(4) == 0 {
		o.Encryption.Mode = sse.S3
	}
	wasReadOnly, some := n.site().IsReadOnly(), n.versions()
	var err error
	switch what := s.IntN(12); {
	case what < 4:
		_, err = n.put(key, content, o)
	case what < 5:
		err = n.putParts(key, content, o)
	case what < 7:
		_, err = n.all.Versions().Delete(ctx, photos, key, objects.DeleteOptions{})
	case what < 9 && len(some) > 0:
		v := some[s.IntN(len(some))]
		_, err = n.all.Versions().Delete(ctx, photos, v.Key, objects.DeleteOptions{VersionID: v.Version()})
	case what < 11:
		_, err = n.all.Change(ctx, photos, key, func(o *objects.Object) error { o.Tags = map[string]string{"tag": content}; return nil })
	default:
		err = objects.SetVersioning(ctx, n.all, photos, []objects.Versioning{objects.Enabled, objects.Suspended}[s.IntN(2)], false)
	}
	if wasReadOnly {
		if !errors.Is(err, objects.ErrReadOnly) && err != nil {
			s.fail("a write to the mirror %s: %v", n.name, err)
		}
		return
	}
	after := live(n)
	for at := range before {
		if !after[at] {
			s.deleted[at] = true
			delete(s.held[n], at)
		}
	}
	for at := range after {
		if !before[at] {
			s.written[at], s.held[n][at] = n, true
		}
	}
}

func (s *sim) fail(format string, args ...any) {
	if s.broken == nil {
		s.broken = fmt.Errorf(format, args...)
	}
}

func (s *sim) step() {
	n := s.nodes[s.IntN(2)]
	if !n.site().Role.IsHome() && s.IntN(4) > 0 {
		n = n.other
	}
	if len(n.senders) == 0 || s.IntN(25) == 0 {
		n.restart()
	}
	process := n.senders[len(n.senders)-1]
	if s.IntN(8) == 0 {
		process = n.senders[s.IntN(len(n.senders))]
	}
	switch what := s.IntN(100); {
	case what < 25:
		if n.site().Role != "" {
			s.write(n)
		}
	case what < 45:
		_ = process.review()
	case what < 75:
		process.send(1 + s.IntN(2))
	case what < 82:
		if process.session != nil {
			_, _ = process.session.search(ctx)
		}
	case what < 90:
		s.deliverLate()
	case what < 94:
		_, _ = n.other.photos().setToken(ctx, []string{"", newToken(n.Now()), newToken(n.Now())}[s.IntN(3)])
	case what < 96 && s.kind >= forced:
		if n.other.site().Role == objects.Mirror {
			must(0, n.other.photos().force(ctx))
		}
	case s.kind == restores && s.depth == 0:
		s.meddle(s.nodes[s.IntN(2)])
	}
}

func (s *sim) deliverLate() {
	if len(s.late) > 0 {
		i := s.IntN(len(s.late))
		deliver := s.late[i]
		s.late = slices.Delete(s.late, i, i+1)
		deliver()
	}
}

func (s *sim) meddle(n *node) {
	switch what := s.IntN(3); {
	case n.accept():
	case what == 0 || s.snapshots[n] == nil:
		s.snapshots[n] = copyOf(n.Store)
	default:
		n.restore(s.snapshots[n], what == 1)
		s.held[n] = map[int64]bool{}
	}
}

// check sees that no site has lost a version.
func (s *sim) check() {
	for _, n := range s.nodes {
		now := live(n)
		for _, k := range n.aside() {
			if k.Kind == objects.KeptVersion {
				now[k.Modified.UnixNano()] = true
			}
		}
		for at := range s.held[n] {
			if !now[at] {
				s.fail("%s has lost a version", n.name)
			}
		}
		for at := range live(n) {
			s.held[n][at] = true
		}
	}
}

// settle is what the administrators do when the faults have ended: what site.status tells them.
func (s *sim) settle() {
	s.calm = true
	a, b := s.nodes[0], s.nodes[1]
	for range 3 {
		for _, n := range s.nodes {
			_, _ = n.photos().setToken(ctx, "")
		}
		a.work()
		b.work()
		for _, n := range s.nodes {
			if n.link().Offer != nil && s.kind != restores {
				s.fail("%s has an offer, though nothing was restored", n.name)
			}
		}
		if s.kind == restores {
			s.repair(a, b)
		}
	}
	for len(s.late) > 0 {
		s.deliverLate()
	}
}

func (s *sim) repair(a, b *node) {
	switch homeA, homeB := a.site().Role.IsHome(), b.site().Role.IsHome(); {
	case homeA && homeB:
		a.order(wire.SiteOrder{Do: wire.SiteDemote, Site: "b", Bucket: photos})
	case !homeA && !homeB:
		must(0, a.photos().force(ctx))
	}
	for _, n := range s.nodes {
		if n.order(wire.SiteOrder{Do: wire.SiteSet, Site: n.other.name}); n.site().Role.IsHome() {
			n.order(wire.SiteOrder{Do: wire.SiteMirror, Site: n.other.name, Bucket: photos})
			n.work()
			n.other.accept()
			n.work()
		}
	}
}

func (s *sim) judge() {
	home := s.nodes[0]
	if !home.site().Role.IsHome() {
		home = home.other
	}
	if in, err := home.other.photos().read(ctx); err == nil && in.Versioning != objects.Unversioned && s.kind != orderly {
		// A former home may have enabled versioning alone. The status then asks for that at the home.
		must(0, objects.SetVersioning(ctx, home.all, photos, objects.Enabled, false))
		home.work()
	}
	s.check()
	for _, n := range s.nodes { // this deletes every chunk that nothing refers to
		settle(s.t, n)
	}
	if ours, theirs := home.shown(), home.other.shown(); ours != theirs || home.other.site().Role != objects.Mirror {
		s.fail("the sites differ: %+v\n%s%+v\n%s", home.site(), ours, home.other.site(), theirs)
	} else if proof := home.photos().verify(ctx, home, true, false); !proof.IsEqual() || proof.Waiting > 0 || home.link().LagKeys > 0 {
		s.fail("equal sites have the proof %+v, and the link %+v", proof, home.link())
	}
	final, unsent := live(home), map[int64]bool{}
	for _, n := range s.nodes {
		for _, k := range n.aside() {
			if _, err := n.all.Versions().Stored(ctx, photos, &k.Object); err != nil && k.Kind == objects.KeptVersion {
				s.fail("%s has set %s aside without its content: %v", n.name, k.Key, err)
			}
			unsent[k.Modified.UnixNano()] = unsent[k.Modified.UnixNano()] || k.Unsent && n.link().Unsent
		}
	}
	for at, n := range s.written {
		switch {
		case final[at] || s.deleted[at] || s.kind == restores:
		case s.kind == orderly:
			s.fail("a write at %s is lost, though no promotion was forced", n.name)
		case !unsent[at] && !s.held[n.other][at]:
			s.fail("a write that %s has never sent is not reported", n.name)
		}
	}
}

func simulate(t *testing.T, seed uint64, bug func(store.Buckets, *store.Change)) error {
	s := &sim{Rand: rand.New(rand.NewPCG(seed, 47)), t: t, kind: int(seed % 3), snapshots: map[*node]store.Store{}, written: map[int64]*node{}, deleted: map[int64]bool{}}
	a, b := newPair(t, objects.Bucket{Versioning: []objects.Versioning{objects.Unversioned, objects.Enabled}[s.IntN(2)]})
	s.nodes, s.held = [2]*node{a, b}, map[*node]map[int64]bool{a: {}, b: {}}
	for range s.IntN(6) {
		s.write(a)
	}
	a.order(wire.SiteOrder{Do: wire.SiteMirror, Site: "b", Bucket: photos})
	a.network, b.network, a.bug, b.bug = s.carry, s.carry, bug, bug
	for range 150 {
		s.step()
		s.check()
	}
	s.settle()
	s.judge()
	return s.broken
}

func TestSim(t *testing.T) {
	seeded.Histories{Count: thin.Of(30), Kept: []uint64{0}}.Run(t, func(t *testing.T, seed uint64) {
		if err := simulate(t, seed, nil); err != nil {
			t.Fatal(err)
		}
	})
}

func without(drop func(e *store.Edit, c *store.Change) bool) func(store.Buckets, *store.Change) {
	return func(_ store.Buckets, c *store.Change) {
		c.Edits = slices.DeleteFunc(slices.Clone(c.Edits), func(e store.Edit) bool { return drop(&e, c) })
	}
}

// current makes the chosen edits accept any version of their rows.
func current(chosen func(e *store.Edit) bool) func(store.Buckets, *store.Change) {
	return func(rows store.Buckets, c *store.Change) {
		for i := range c.Edits {
			if e := &c.Edits[i]; chosen(e) {
				row, _ := rows.Row(ctx, photos, e.Set, e.Name)
				e.Was = row.Version
			}
		}
	}
}

func TestSimFindsPlantedBugs(t *testing.T) {
	thin.Omit(t)
	for name, bug := range map[string]func(store.Buckets, *store.Change){
		"a deletion leaves no mark": without(func(e *store.Edit, c *store.Change) bool {
			return e.Set == store.Marks && e.Do == store.Mark && len(c.Drops) > 0
		}),
		"nothing is set aside":               without(func(e *store.Edit, _ *store.Change) bool { return e.Set == store.Aside }),
		"unsent changes are not reported":    without(func(e *store.Edit, _ *store.Change) bool { return e.Name.Key == objects.NoteUnsent }),
		"a mark goes though its key changed": current(func(e *store.Edit) bool { return e.Do == store.Unmark }),
		"the lanes fence nobody out":         current(func(e *store.Edit) bool { return e.Set == store.Notes }),
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(400) {
				if simulate(t, seed, bug) != nil {
					t.Log("found by seed", seed)
					return
				}
			}
			t.Error("no schedule has found it")
		})
	}
}
