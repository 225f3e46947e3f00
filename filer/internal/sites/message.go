package sites

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"weed/filer/objects"
)

// delivery is the plans for some marks. It travels in one message after the other, all on one lane.
type delivery struct {
	message         // what has not been sent yet
	errs    []error // for each mark
	whole   []bool  // for each mark: its plan leaves nothing to do
}

// message is the plans of one request. The steps of a key may be spread over several messages.
type message struct {
	plans []objects.Plan
	at    []int // for each plan: its mark
	bytes int64 // about those of the request
}

// cut takes the next message off. It exceeds the limit only if it has a single step.
func (d *delivery) cut(limit int64) *message {
	m := &message{}
	for len(d.plans) > 0 {
		p, at := &d.plans[0], d.at[0]
		if d.errs[at] != nil { // the mirror keeps what it has while it can't get what replaces that
			p.Steps, p.Whole = slices.DeleteFunc(p.Steps, func(s objects.Step) bool { return s.Kind == objects.StepRemove }), false
		}
		n := 0
		for ; n < len(p.Steps); n++ {
			bytes := int64(len(p.Key)+p.Steps[n].Weight()) + p.Steps[n].Bytes
			if m.bytes > 0 && m.bytes+bytes > limit {
				break
			}
			m.bytes += bytes
		}
		if n > 0 {
			m.plans, m.at = append(m.plans, objects.Plan{Key: p.Key, Steps: p.Steps[:n:n], Whole: p.Whole && n == len(p.Steps)}), append(m.at, at)
		}
		if p.Steps = p.Steps[n:]; len(p.Steps) > 0 {
			break
		}
		d.plans, d.at = d.plans[1:], d.at[1:]
	}
	return m
}

// finished returns the number of marks that have no steps left.
func (d *delivery) finished() int {
	if len(d.at) == 0 {
		return len(d.errs)
	}
	return d.at[0]
}

// noteFailures takes the mirror's response to a message.
func (d *delivery) noteFailures(m *message, a *answer) {
	for i, at := range m.at {
		if i >= len(a.Failures) {
			d.errs[at] = errMalformed
		} else {
			d.errs[at] = cmp.Or(d.errs[at], a.failureOf(i))
		}
	}
}

func (s *session) compose(ctx context.Context, marks []objects.Mark, has *answer) *delivery {
	const atOnce = 16
	m, weight := &delivery{errs: make([]error, len(marks)), whole: make([]bool, len(marks))}, 0
	for first := 0; first < len(marks) && weight < messageBytes; first += atOnce { // the other keys keep their marks
		plans := make([]objects.Plan, min(atOnce, len(marks)-first))
		each(len(plans), func(j int) {
			if i := first + j; has.Failures[i] != "" {
				m.errs[i] = errors.New("the mirror says: " + has.Failures[i])
			} else {
				plans[j], m.errs[i] = s.Plan(ctx, marks[i].Key, has.Entries[i], marks[i].Cause == objects.Damaged)
			}
		})
		for j := 0; j < len(plans) && weight < messageBytes; j++ {
			p := &plans[j]
			if hasContent := func(s objects.Step) bool { return s.Bytes > 0 }; s.full.Load() && slices.ContainsFunc(p.Steps, hasContent) {
				p.Steps, m.errs[first+j] = slices.DeleteFunc(p.Steps, hasContent), errFull // the mirror would read them only to refuse them
			}
			if m.whole[first+j] = p.Whole; len(p.Steps) > 0 {
				m.plans, m.at = append(m.plans, *p), append(m.at, first+j)
			}
			for k := range p.Steps {
				weight += p.Steps[k].Weight()
			}
		}
	}
	return m
}

func (s *session) writeContents(ctx context.Context, d *delivery, m *message, w io.Writer) error {
	pieces := &pieceWriter{w: w}
	for i := range m.plans {
		for j := range m.plans[i].Steps {
			step := &m.plans[i].Steps[j]
			if step.Bytes == 0 {
				continue
			}
			body, err := s.Content(ctx, step)
			if err == nil {
				_, err = io.Copy(pieces, body)
				_ = body.Close() // it was only read
			}
			if broken := pieces.end(); broken != nil {
				return broken
			}
			d.errs[m.at[i]] = cmp.Or(d.errs[m.at[i]], err)
		}
	}
	return nil
}
