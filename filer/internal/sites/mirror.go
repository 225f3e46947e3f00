package sites

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/client"
	"weed/filer/objects"
	"weed/internal/text/plaintext"
	"weed/internal/wire"
)

const (
	maxSkew    = 15 * time.Minute // bounds how late a call may come
	heardEvery = 5 * time.Second
	// Keys with little content are read into memory and written together, so that they share commits.
	bufferedBytes, appliedAtOnce = 128 << 10, 32
	maxIDBytes                   = 64
)

// serve answers a call of another site. contents follow the call.
func (s *Service) serve(ctx context.Context, r *registry, from *site, c *call, contents io.Reader) *answer {
	a, err := s.dispatch(ctx, r, from, c, contents)
	switch {
	case errors.Is(err, objects.ErrStale):
		return &answer{Stale: true}
	case err != nil:
		return &answer{Failure: err.Error()}
	}
	return &a
}

func (s *Service) dispatch(ctx context.Context, r *registry, from *site, c *call, contents io.Reader) (a answer, err error) {
	if s.Now().Sub(c.At).Abs() > maxSkew {
		return a, errors.New("the clocks of the two sites differ by more than 15 minutes, or a proxy has buffered the request for so long")
	}
	switch c.Op {
	case opHello:
		if c.List && !from.accepts(everything) {
			return a, errors.New("the key of this link is only for named buckets. Its administrator can change that with site.set -all")
		}
		return a, nil
	case opUsers:
		return s.serveUsers(ctx, r, from, c)
	case opHandover:
		return a, s.noteHandover(ctx, from, c)
	case opCompareUsers:
		return s.serveUsersComparison(ctx, from, c)
	default:
	}
	b, err := s.bucket(c.Bucket)
	if err = cmp.Or(err, s.CheckName(c.Bucket)); err != nil {
		return a, err
	}
	in, err := b.read(ctx)
	missing := errors.Is(err, objects.ErrNoBucket)
	linked := err == nil && in.Site.IsLinked() && in.Site.Peer == from.Name
	switch {
	case !from.accepts(c.Bucket) && (!linked || in.Site.Guest):
		return a, fmt.Errorf("the key of this link is not for the bucket %s. Its administrator can change that with site.set -buckets", c.Bucket)
	case missing && c.Op == opCreate:
		return a, b.create(ctx, r, from, c)
	case missing && c.Op == opLook:
		return answer{Missing: true}, nil
	case missing:
		return a, objects.ErrStale
	case err != nil:
		return a, err
	case !linked:
		return a, fmt.Errorf("it has a bucket %s that is no mirror of this site. Its administrator can delete that bucket, or give it up with site.demote", c.Bucket)
	}
	m := &mirror{bucket: b, in: in, restored: in.Site.Life != r.life}
	if c.Op == opLook && in.Site.Role.IsHome() {
		// A new home leaves the lanes of the old term as they are, until the old home has become its mirror.
		n, err := b.notes(ctx, c.Site.Term)
		return answer{Site: objects.Site{Role: objects.Home, Pair: in.Site.Pair, Epoch: in.Site.Epoch, Term: in.Site.Term},
			Restored: m.restored, Lanes: n.lanes(), KnowsLanes: true}, err
	} else if in.Site.Role != objects.Mirror {
		return a, objects.ErrStale
	}
	return m.serve(ctx, c, contents)
}

func checkIDs(ids ...string) error {
	if slices.ContainsFunc(ids, func(id string) bool { return id == "" || len(id) > maxIDBytes }) {
		return errors.New("the call has a malformed id")
	}
	return nil
}

func (b *bucket) create(ctx context.Context, r *registry, from *site, c *call) error {
	if from.Life != r.life {
		return fmt.Errorf("it was restored, and takes no new buckets until its administrator runs site.set %s", from.Name)
	}
	if err := checkIDs(c.Site.Pair, c.Site.Term); err != nil {
		return err
	}
	return b.CreateMirror(ctx, c.Settings,
		objects.Site{Role: objects.Mirror, Peer: from.Name, Pair: c.Site.Pair, Epoch: c.Site.Epoch, Term: c.Site.Term, Life: r.life, Guest: true})
}

// mirror serves one call about a mirror of the calling site.
type mirror struct {
	*bucket
	in       *objects.Bucket
	restored bool
}

func (m *mirror) serve(ctx context.Context, c *call, contents io.Reader) (a answer, err error) {
	follows := !m.restored && c.Site.Term == m.in.Site.Term && c.Site.Term != ""
	switch {
	case c.Op == opLook:
		return m.look(ctx, c, follows)
	case c.Op == opSums: // also in another term, for an offer
		return m.sums(ctx, c)
	case c.Op == opOffer && c.Offer != nil && !follows:
		return a, m.noteOffer(ctx, c.Offer)
	case !follows:
		return a, objects.ErrStale
	case c.Op == opFence:
		return a, m.fence(ctx, &c.Lanes)
	case c.Op == opHave:
		return m.have(ctx, c.Keys)
	case c.Op == opApply && c.Lane >= 0 && c.Lane < laneCount:
		return m.apply(ctx, c, contents)
	case c.Op == opTake:
		return a, m.take(ctx, c)
	case c.Op == opEnd:
		ended := m.in.Site
		ended.Term, ended.Token = "", ""
		return a, m.replaceSite(ctx, m.in.Site, ended)
	}
	return a, fmt.Errorf("it does not know the call %.20q: upgrade it", c.Op)
}

// sums takes a key for different if it can't be read. It notes that, so that the key also differs when the home comes to repair it.
func (m *mirror) sums(ctx context.Context, c *call) (a answer, err error) {
	if a.Sums, a.Next, err = m.Probing().Sums(ctx, c.From, c.To, c.Deep); err != nil {
		return a, err
	}
	if i := slices.IndexFunc(a.Sums, func(k objects.KeySum) bool { return k.Unreadable }); i >= 0 {
		if n, err := m.notes(ctx, m.in.Site.Term); err == nil && n.unreadable() == "" {
			_ = m.noteUnreadable(ctx, n, shortKey(a.Sums[i].Key)) // another call may have been faster, and the patrol finds it, too
		}
	}
	if a.Sum = sumOf(a.Sums); !c.List {
		a.Sums = nil
	}
	return a, nil
}

func (m *mirror) noteOffer(ctx context.Context, o *offer) error {
	if err := checkIDs(o.ID, o.Pair); err != nil {
		return err
	}
	o.Examples = o.Examples[:min(len(o.Examples), namedKeys)]
	for i := range o.Examples {
		o.Examples[i] = shortKey(o.Examples[i])
	}
	o.At = m.Now()
	return save(ctx, m.bucket, m.in.Site.Term, noteOffer, o)
}

func sumOf(keys []objects.KeySum) objects.Sum {
	hash := sha256.New()
	var line []byte
	for i := range keys {
		line = append(append(binary.AppendUvarint(line[:0], uint64(len(keys[i].Key))), keys[i].Key...), keys[i].Sum[:]...)
		_, _ = hash.Write(line) // it never fails
	}
	return objects.Sum(hash.Sum(nil))
}

func (m *mirror) look(ctx context.Context, c *call, follows bool) (a answer, err error) {
	own := m.in.Site
	if own.Token != "" && hasLapsed(own.Token, m.Now()) { // the command has died, and the home must not stay read-only
		own.Token = ""
		if err := m.replaceSite(ctx, m.in.Site, own); err != nil {
			return a, err
		}
	}
	n, err := m.notes(ctx, own.Term)
	if err != nil {
		return a, err
	}
	space, err := m.room(ctx)
	if err != nil {
		return a, err
	}
	marks, _, err := m.Marks(ctx, "", 1)
	a = answer{Site: objects.Site{Role: own.Role, Pair: own.Pair, Epoch: own.Epoch, Term: own.Term, Token: own.Token}, Restored: m.restored,
		Unsent: own.Unsure || len(marks) > 0, Lanes: n.lanes(), Sum: m.in.SharedSum()}
	accepted, _ := get[acceptance](n, noteAccepted)
	a.Accepted, a.Full, a.Trouble = accepted.At, space.Check() != nil, cmp.Or(n.unreadable(), textOf(space.Check()))
	last, _ := get[lag](n, noteHeard)
	a.Trouble = cmp.Or(a.Trouble, space.figure.shortage(last))
	if l := c.Lag; l != nil && follows && a.Lanes.fits(&c.Lanes, &a.Lanes) && l.At.After(last.At) && (l.At.Sub(last.At) >= heardEvery || l.Copied != last.Copied) {
		_, _ = m.Commit(ctx, objects.Record{Term: own.Term, Notes: []objects.Note{put(n, noteHeard, l)}}) // the next call tries again
	}
	return a, err
}

// admit refuses a message that is late or repeated, and any message after this mirror has lost an earlier one.
func admit(own, home lane) error {
	if own.Begun >= home.Begun || own.Ended < home.Ended {
		return objects.ErrStale
	}
	return nil
}

func (m *mirror) fence(ctx context.Context, home *lanes) error {
	n, err := m.notes(ctx, m.in.Site.Term)
	r := objects.Record{Term: n.term}
	for i, own := range n.lanes() {
		err, r.Notes = cmp.Or(err, admit(own, home[i])), append(r.Notes, put(n, laneName(i), lane{home[i].Begun, home[i].Begun}))
	}
	if err == nil {
		_, err = m.Commit(ctx, r)
	}
	return err
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return plaintext.Shorten(err.Error(), maxProblemBytes)
}

func (m *mirror) have(ctx context.Context, keys []askedKey) (a answer, _ error) {
	if len(keys) > keysInMessage {
		return a, errors.New("the call has too many keys")
	}
	n, err := m.notes(ctx, m.in.Site.Term)
	if err != nil {
		return a, err
	}
	link := m.Link
	if n.unreadable() != "" { // otherwise each change would pay for the probes of all versions of its key
		link = link.Probing()
	}
	a.Entries, a.Failures = make([][]objects.Entry, len(keys)), make([]string, len(keys))
	each(len(keys), func(i int) {
		var err error
		a.Entries[i], err = link.Entries(ctx, keys[i].Key, keys[i].Deep)
		a.Failures[i] = textOf(err)
	})
	return a, nil
}

// each calls do for the numbers below n, several at a time, because each may wait for a remote store.
func each(n int, do func(int)) {
	var group errgroup.Group
	group.SetLimit(8)
	for i := range n {
		group.Go(func() error { do(i); return nil })
	}
	_ = group.Wait() // no call fails
}

// apply carries out a message. Its end changes the lane's note once more, so a change with an unknown outcome can't take effect later.
func (m *mirror) apply(ctx context.Context, c *call, contents io.Reader) (a answer, _ error) {
	if len(c.Plans) > keysInMessage {
		return a, errors.New("the call has too many keys")
	}
	n, err := m.notes(ctx, c.Site.Term)
	own, _ := get[lane](n, laneName(c.Lane))
	if err = cmp.Or(err, admit(own, c.Lanes[c.Lane])); err != nil {
		return a, err
	}
	own.Begun = c.Lanes[c.Lane].Begun
	note := put(n, laneName(c.Lane), own)
	if note.Version, err = m.Commit(ctx, objects.Record{Term: n.term, Notes: []objects.Note{note}}); err != nil {
		return a, err
	}
	feed := m.Feed(n.term, note)
	if accepted, _ := get[acceptance](n, noteAccepted); accepted.Until.IsZero() || m.Now().Before(accepted.Until) {
		feed.Accepted = accepted.At
	}
	if c.Settings != nil {
		a.Failures = []string{textOf(feed.Configure(ctx, c.Settings))}
	} else if c.Settles {
		err = m.settle(ctx, n)
	} else {
		a, err = m.applyPlans(ctx, feed, c.Plans, contents)
	}
	if err != nil {
		return a, err
	}
	note.Value = put(n, note.Name, lane{own.Begun, own.Begun}).Value
	_, err = m.Commit(ctx, objects.Record{Term: n.term, Notes: []objects.Note{note}})
	return a, err
}

// settle forgets that the mirror was a home. Its remaining marks are of changes that were sent, and never confirmed.
// Locks refuse changes again from now on.
func (m *mirror) settle(ctx context.Context, n notes) error {
	if accepted, found := get[acceptance](n, noteAccepted); found && accepted.Until.IsZero() {
		if err := save(ctx, m.bucket, n.term, noteAccepted, acceptance{At: accepted.At, Until: m.Now()}); err != nil {
			return err
		}
	}
	if err := m.ClearMarks(ctx, m.in.Site.Term); err != nil {
		return err
	}
	sure := m.in.Site
	sure.Unsure = false
	return m.replaceSite(ctx, m.in.Site, sure)
}

func (m *mirror) applyPlans(ctx context.Context, feed *objects.Feed, plans []objects.Plan, contents io.Reader) (a answer, _ error) {
	marks, _, err := m.Marks(ctx, "", 1)
	if err != nil {
		return a, err
	}
	if feed.Room, err = m.room(ctx); err != nil {
		return a, err
	}
	errs, pieces := make([]error, len(plans)), &pieceReader{r: contents, err: io.EOF}
	var group errgroup.Group
	group.SetLimit(appliedAtOnce)
	for i := range plans {
		p := &plans[i]
		if held, small := buffer(p, pieces); small {
			group.Go(func() error { errs[i] = feed.Apply(ctx, p, len(marks) > 0, held); return nil })
		} else {
			errs[i] = feed.Apply(ctx, p, len(marks) > 0, pieces.next)
		}
	}
	_ = group.Wait() // the errors are in errs
	failures, kinds := make([]string, len(plans)), make([]wire.Refusal, len(plans))
	for i, err := range errs {
		if errors.Is(err, errFull) {
			kinds[i] = wire.RefusedMirrorFull
		} else if errors.Is(err, client.ErrSlowDown) {
			kinds[i] = wire.RefusedSlowDown
		}
		if failures[i] = textOf(err); errors.Is(err, objects.ErrLocked) {
			failures[i] += ". If that is meant, site.accept at the mirror sets the version aside"
			m.Log.Warn("the home has asked to remove a locked version, or to weaken its lock: refused", "bucket", m.name, "key", plans[i].Key, "error", err)
			_ = save(ctx, m.bucket, m.in.Site.Term, noteRefused, refusal{wire.FailingKey{Key: shortKey(plans[i].Key), Error: failures[i]}, m.Now()})
		}
	}
	return answer{Failures: failures, Refusals: kinds}, nil
}

// buffer reads the contents of a plan, if they are small. A content that is cut short stays short, and fails its step.
func buffer(p *objects.Plan, pieces *pieceReader) (next func() io.Reader, small bool) {
	left := int64(bufferedBytes)
	for i := range p.Steps {
		if left -= max(p.Steps[i].Bytes, 0); left < 0 {
			return nil, false
		}
	}
	var held [][]byte
	for i := range p.Steps {
		if size := p.Steps[i].Bytes; size > 0 {
			content := make([]byte, size)
			n, _ := io.ReadFull(pieces.next(), content)
			held = append(held, content[:n])
		}
	}
	return func() io.Reader {
		first := held[0]
		held = held[1:]
		return bytes.NewReader(first)
	}, true
}

// take makes the mirror the home. The old home is read-only, and has no marks.
func (m *mirror) take(ctx context.Context, c *call) error {
	n, err := m.notes(ctx, c.Site.Term)
	if err != nil {
		return err
	}
	own := n.lanes()
	return m.SetSite(ctx, func(in *objects.Bucket) (objects.Site, error) {
		if in.Site != m.in.Site || in.Site.Token == "" || in.Site.Token != c.Site.Token || in.SharedSum() != c.Sum || !own.fits(&c.Lanes, &c.Lanes) {
			return in.Site, objects.ErrStale
		}
		return promoted(in.Site), nil
	})
}

func promoted(s objects.Site) objects.Site {
	s.Role, s.Epoch, s.Term, s.Token, s.Unsure = objects.Home, s.Epoch+1, newID(), "", false
	return s
}
