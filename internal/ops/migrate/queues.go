package migrate

import (
	"bytes"
	"context"
	"fmt"

	"weed/filer/store"
)

// queues mirrors the event queues. Their leases stay behind, because the holders can't use the target.
func (p *pass) queues(ctx context.Context, inSource bool) error {
	from, _ := p.from.s3()
	to, _ := p.to.s3()
	m := mirror[store.Queue]{what: "the event targets", to: to.allQueues, key: func(q *store.Queue) string { return q.Name }}
	if inSource {
		m.from = from.allQueues
	}
	m.same = func(a, b *store.Queue) bool {
		return a.Limit == b.Limit && a.Refuses == b.Refuses && bytes.Equal(a.Value, b.Value)
	}
	m.write = func(ctx context.Context, found []difference[store.Queue]) error {
		return each(ctx, p.writing, found, func(ctx context.Context, d difference[store.Queue]) error {
			switch {
			case d.has == nil:
				return to.queues.PutQueue(ctx, d.want.Name, 0, d.want.QueueConfig)
			case d.want != nil:
				return to.queues.PutQueue(ctx, d.want.Name, d.has.Version, d.want.QueueConfig)
			}
			if err := p.queueEvents(ctx, nil, d.has); err != nil {
				return err
			}
			return to.queues.RemoveQueue(ctx, d.has.Name)
		})
	}
	m.visit = func(ctx context.Context, list []store.Queue) error {
		return each(ctx, p.reading, list, func(ctx context.Context, q store.Queue) error { return p.queueEvents(ctx, from.events.EventsFrom, &q) })
	}
	return m.run(ctx, p)
}

func (s s3Side) allQueues(ctx context.Context, _ *store.Queue) ([]store.Queue, bool, error) {
	all, err := s.queues.Queues(ctx)
	return all, false, err
}

type readEvents func(ctx context.Context, queue string, from uint64, limit int) ([]store.Queued, error)

func (read readEvents) pages(queue string) pages[store.Queued] {
	if read == nil {
		return nil
	}
	return func(ctx context.Context, after *store.Queued) ([]store.Queued, bool, error) {
		var from uint64
		if after != nil {
			from = after.ID + 1
		}
		page, err := read(ctx, queue, from, pageItems)
		return page, len(page) == pageItems, err
	}
}

// queueEvents mirrors the events of a queue. They keep their ids, which receivers see. Without from it removes them.
func (p *pass) queueEvents(ctx context.Context, from readEvents, q *store.Queue) error {
	to, _ := p.to.s3()
	m := mirror[store.Queued]{what: "the events of " + q.Name, from: from.pages(q.Name), to: readEvents(to.events.EventsFrom).pages(q.Name)}
	m.key = func(e *store.Queued) string { return fmt.Sprintf("%016x", e.ID) }
	m.same = func(a, b *store.Queued) bool { return bytes.Equal(a.Value, b.Value) }
	m.write = func(ctx context.Context, found []difference[store.Queued]) error {
		var gone []uint64
		var added []store.Queued
		for _, d := range found {
			if d.has != nil {
				gone = append(gone, d.has.ID)
			}
			if d.want != nil {
				added = append(added, *d.want)
			}
		}
		if err := to.queues.Delivered(ctx, q.Name, gone); err != nil {
			return err
		}
		return to.events.LoadEvents(ctx, q.Name, added, q.Delivered, q.Dropped)
	}
	m.visit = func(_ context.Context, page []store.Queued) error {
		p.events.Add(int64(len(page)))
		return nil
	}
	if err := m.run(ctx, p); err != nil {
		return err
	}
	// The counters also change by events that came and went between two passes.
	return retry(ctx, func() error { return to.events.LoadEvents(ctx, q.Name, nil, q.Delivered, q.Dropped) })
}
