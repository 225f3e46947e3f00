package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/filer/store"
	"weed/internal/meta/fence"
	"weed/internal/task/pause"
)

const (
	pageItems = 1000
	// A step is tried for about as long as an election or a failover takes.
	tries, retryWait = 15, time.Second
)

// retry repeats a step while its store is away.
func retry(ctx context.Context, step func() error) error {
	for try := 1; ; try++ {
		err := step()
		if !errors.Is(err, store.ErrUnavailable) || errors.Is(err, fence.ErrFenced) || try == tries || !pause.For(ctx, retryWait) {
			return err
		}
	}
}

// A difference is an item as the source wants it, and as the target has it. One of the two may be nil.
type difference[T any] struct{ want, has *T }

// pages reads the items after an item, or the first items. more is false at the end of the list.
type pages[T any] func(ctx context.Context, after *T) (items []T, more bool, err error)

// A mirror makes an ordered list of the target equal to that of the source, page by page.
type mirror[T any] struct {
	what     string
	from, to pages[T] // from is nil for an empty list
	key      func(*T) string
	same     func(a, b *T) bool
	write    func(context.Context, []difference[T]) error
	// visit, unless nil, gets the source's items of each page after the target has them.
	visit func(context.Context, []T) error
}

// window is the part of a list after one item, up to and with another. nil stands for an end of the list.
type window[T any] struct{ after, last *T }

func (m *mirror[T]) run(ctx context.Context, p *pass) error {
	for w := (window[T]{}); ; w = (window[T]{after: w.last}) {
		var items []T
		err := retry(ctx, func() (err error) {
			items, err = m.settle(ctx, p, &w)
			return err
		})
		if err == nil && m.visit != nil {
			err = m.visit(ctx, items)
		}
		if p.compared.Add(int64(len(items))); err != nil || w.last == nil {
			return err
		}
	}
}

// settle writes the differences of one window. The last pass then reads both sides again, so it has compared every item after its last write.
func (m *mirror[T]) settle(ctx context.Context, p *pass, w *window[T]) ([]T, error) {
	for written := false; ; written = true {
		want, has, err := m.read(ctx, w)
		if err != nil {
			return nil, err
		}
		found := m.compare(want, has)
		switch {
		case len(found) == 0:
			return want, nil
		case written:
			item := found[0].want
			if item == nil {
				item = found[0].has
			}
			return nil, fmt.Errorf("the stores differ after the copy, at %q of %s", m.key(item), m.what)
		}
		p.changes.Add(int64(len(found)))
		if err := m.write(ctx, found); err != nil || !p.isLast {
			return want, err
		}
	}
}

// read returns the items of a window. It shortens the window to what one page of each side covers.
func (m *mirror[T]) read(ctx context.Context, w *window[T]) (want, has []T, _ error) {
	var moreWanted, moreHad bool
	var both errgroup.Group
	if m.from != nil {
		both.Go(func() (err error) {
			want, moreWanted, err = m.from(ctx, w.after)
			return err
		})
	}
	has, moreHad, err := m.to(ctx, w.after)
	if err = errors.Join(both.Wait(), err); err != nil {
		return nil, nil, err
	}
	shorten := func(items []T, more bool) {
		if more && (w.last == nil || m.key(&items[len(items)-1]) < m.key(w.last)) {
			last := items[len(items)-1]
			w.last = &last
		}
	}
	shorten(want, moreWanted)
	shorten(has, moreHad)
	return m.within(want, w), m.within(has, w), nil
}

func (m *mirror[T]) within(items []T, w *window[T]) []T {
	if w.last == nil {
		return items
	}
	n, found := slices.BinarySearchFunc(items, m.key(w.last), func(item T, key string) int { return strings.Compare(m.key(&item), key) })
	if found {
		n++
	}
	return items[:n]
}

func (m *mirror[T]) compare(want, has []T) (found []difference[T]) {
	for len(want) > 0 || len(has) > 0 {
		order := len(has) - len(want) // if one list is at its end
		if len(want) > 0 && len(has) > 0 {
			order = strings.Compare(m.key(&want[0]), m.key(&has[0]))
		}
		var d difference[T]
		if order <= 0 {
			d.want, want = &want[0], want[1:]
		}
		if order >= 0 {
			d.has, has = &has[0], has[1:]
		}
		if order != 0 || !m.same(d.want, d.has) {
			found = append(found, d)
		}
	}
	return found
}
