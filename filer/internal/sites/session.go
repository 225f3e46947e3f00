package sites

import (
	"context"
	"errors"
	"io"
	"slices"

	"weed/filer/objects"
)

const (
	marksAtOnce = 1000
	// A message has at most so many keys, and about so many bytes. A key with more bytes is large, and has its own lanes.
	keysInMessage, messageBytes = 128, 4 << 20
)

// session is the time in which one sender has the lanes. Each message changes its lane's note first, so a sender ends with
// objects.ErrStale as soon as another sender has opened a session. One goroutine at a time may use a lane.
type session struct {
	*home
	site  objects.Site
	rows  [laneCount]objects.Note
	lanes lanes
}

// open takes the lanes over, and fences out all earlier messages. Nothing that is read before may be sent.
func (h *home) open(ctx context.Context, site objects.Site, n notes) (*session, error) {
	s := &session{home: h, site: site, lanes: n.lanes()}
	all := make([]int, laneCount)
	for i := range all {
		all[i], s.rows[i] = i, objects.Note{Name: laneName(i), Version: n.rows[laneName(i)].Version}
		s.lanes[i].Begun++
	}
	if err := s.record(ctx, objects.Record{}, all...); err != nil {
		return nil, err
	}
	if _, err := h.ask(ctx, h.peer, &call{Op: opFence, Bucket: h.name, Site: site, Lanes: s.lanes}, nil); err != nil {
		return nil, err
	}
	for i := range s.lanes {
		s.lanes[i].Ended = s.lanes[i].Begun
	}
	if err := s.record(ctx, objects.Record{}, all...); err != nil {
		return nil, err
	}
	return s, nil
}

// record commits r together with some lanes.
func (s *session) record(ctx context.Context, r objects.Record, lanes ...int) error {
	r.Term = s.site.Term
	for _, i := range lanes {
		s.rows[i].Value = put(notes{term: r.Term}, "", s.lanes[i]).Value
		r.Notes = append(r.Notes, s.rows[i])
	}
	version, err := s.Commit(ctx, r)
	if err == nil {
		for _, i := range lanes {
			s.rows[i].Version = version
		}
	}
	return err
}

// send sends a message on a lane. sent, unless nil, returns the marks that the answer confirms.
func (s *session) send(ctx context.Context, i int, c *call, contents func(io.Writer) error, sent func(*answer) objects.Record) (*answer, error) {
	s.lanes[i].Begun++
	if err := s.record(ctx, objects.Record{}, i); err != nil {
		return nil, err
	}
	c.Op, c.Bucket, c.Site, c.Lane, c.Lanes[i] = opApply, s.name, s.site, i, s.lanes[i]
	a, err := s.ask(ctx, s.peer, c, contents)
	if err != nil {
		return nil, err
	}
	var r objects.Record
	if s.lanes[i].Ended = s.lanes[i].Begun; sent != nil {
		r = sent(a)
	}
	return a, s.record(ctx, r, i)
}

// errInFlight says that a message may still take effect. Its keys must stay busy until another message on the lane has ended.
var errInFlight = errors.New("a message was not confirmed")

// deliver makes some keys equal at the mirror, and removes their marks. A failing key is noted, and is no error. Errors: errInFlight.
func (s *session) deliver(ctx context.Context, lane int, marks []objects.Mark) error {
	readAt, asked := s.Now(), make([]askedKey, len(marks))
	for i := range marks {
		asked[i] = askedKey{marks[i].Key, marks[i].Cause == objects.Damaged}
	}
	deep := slices.ContainsFunc(asked, func(k askedKey) bool { return k.Deep })
	has, err := s.ask(ctx, s.peer, &call{Op: opHave, Bucket: s.name, Site: s.site, Keys: asked, Deep: deep}, nil)
	defer has.free()
	if err == nil && (len(has.Entries) != len(marks) || len(has.Failures) != len(marks)) {
		err = errMalformed
	}
	if err != nil {
		return err
	}
	m, confirmed := s.compose(ctx, marks, has), 0
	has.free()
	for confirmed < len(marks) {
		part := m.cut(s.messageLimit())
		confirm := func(a *answer) objects.Record {
			m.noteFailures(part, a)
			done := objects.Record{ReadAt: readAt}
			for ; confirmed < m.finished(); confirmed++ {
				if s.noteOutcome(marks[confirmed].Key, m.errs[confirmed]); m.errs[confirmed] == nil && m.whole[confirmed] {
					done.Sent = append(done.Sent, marks[confirmed])
				}
			}
			return done
		}
		if len(part.plans) == 0 {
			return s.record(ctx, confirm(&answer{}), lane)
		}
		c := &call{Plans: part.plans, stalls: s.stallsOf(part.plans[0].Key)}
		if _, err = s.send(ctx, lane, c, func(w io.Writer) error { return s.writeContents(ctx, m, part, w) }, confirm); err != nil {
			return &lostMessage{part, err}
		}
	}
	return nil
}

var errMalformed = errors.New("the response of the other site is malformed")

// pass is a walk over the marks, for the small or the large keys.
type pass struct {
	large bool
	page  []objects.Mark
	from  string
	last  bool // the page is the last one
}

// claim returns the marks for the next message, whose keys are busy until release. It returns none at the end of the pass, and while the
// mirror frees space.
func (h *home) claim(ctx context.Context, p *pass) (batch []objects.Mark, err error) {
	if h.isResting() {
		return nil, nil
	}
	for len(batch) == 0 && (len(p.page) > 0 || !p.last) {
		if len(p.page) == 0 {
			if p.page, p.from, err = h.Marks(ctx, p.from, marksAtOnce); err != nil {
				return nil, err
			}
			p.last = p.from == ""
		}
		batch = h.claimFromPage(p)
	}
	return batch, nil
}

func (h *home) claimFromPage(p *pass) (batch []objects.Mark) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for bytes, now := int64(0), h.Now(); len(p.page) > 0 && len(batch) < keysInMessage && bytes < messageBytes; p.page = p.page[1:] {
		m := p.page[0]
		f := h.failing[m.Key]
		if h.busy[m.Key] || m.Bytes > messageBytes != p.large || f != nil && now.Before(f.next) {
			continue
		}
		if f != nil && f.count > 1 { // it may be the reason why whole messages fail
			if len(batch) > 0 {
				break
			}
			bytes = messageBytes
		}
		batch, bytes, h.busy[m.Key] = append(batch, m), bytes+m.Bytes, true
	}
	return batch
}

func (h *home) release(batch []objects.Mark) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range batch {
		delete(h.busy, batch[i].Key)
	}
}
