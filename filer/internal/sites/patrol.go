package sites

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	patrolEvery = 10 * time.Second
	// A round probes one page of each mirror, and so many pages while there is a reason to expect a finding.
	urgentPages = 100
)

// patrol watches what no message shows: whether the mirrors can be read and have a home, and how much space is left for what they set aside.
type patrol struct {
	*Service
	walks map[string]*walk // by bucket
}

// walk is a pass over the versions of a mirror.
type walk struct {
	from store.Name
	// clean says that the pass has begun at the first key, with the note of this version, and has found nothing.
	clean bool
	note  store.Version
}

// patrol works until ctx ends. It takes at most a twentieth of the time.
func (s *Service) patrol(ctx context.Context) {
	p := &patrol{Service: s}
	failing := outage.New(s.Log, time.Minute, "the mirrors of this site can't be checked", "the mirrors of this site are checked again")
	for wait := time.Duration(0); pause.For(ctx, wait); {
		began := time.Now()
		if err := p.round(ctx); ctx.Err() == nil {
			failing.Note(err)
		}
		wait = max(patrolEvery, 20*time.Since(began))
	}
}

func (p *patrol) round(ctx context.Context) error {
	list, err := p.allBuckets(ctx)
	if err != nil {
		return err
	}
	cluster := p.overview(ctx)
	walks := map[string]*walk{}
	for i := range list {
		if in := &list[i]; in.Site.Role == objects.Mirror {
			if walks[in.Name] = p.walks[in.Name]; walks[in.Name] == nil {
				walks[in.Name] = &walk{}
			}
			b, _ := p.bucket(in.Name) // the store has buckets
			err = errors.Join(err, b.noteWait(ctx, in.Site.Term), b.probe(ctx, in.Site.Term, walks[in.Name], len(cluster.Troubles) > 0))
		}
	}
	p.walks = walks
	return errors.Join(err, p.measureAside(ctx, list, cluster))
}

// overview returns what the masters know, or nothing if they do not respond.
func (s *Service) overview(ctx context.Context) *wire.Overview {
	ctx, cancel := context.WithTimeout(ctx, lookTime)
	defer cancel()
	cluster, err := s.Overview(ctx)
	if err != nil {
		return &wire.Overview{}
	}
	return &cluster
}

// noteWait notes since when a mirror waits for its home's first report. An old home becomes the mirror by its own call, so the new home
// may never reach it.
func (b *bucket) noteWait(ctx context.Context, term string) error {
	n, err := b.notes(ctx, term)
	_, heard := get[lag](n, noteHeard)
	if _, noted := get[time.Time](n, noteAwaited); err != nil || heard || noted || term == "" {
		return err
	}
	_, err = b.Commit(ctx, objects.Record{Term: term, Notes: []objects.Note{put(n, noteAwaited, b.Now())}})
	return err
}

// probe continues a walk. A finding is noted, and the note is cleared only by a whole pass without a finding.
func (b *bucket) probe(ctx context.Context, term string, w *walk, urgent bool) error {
	n, err := b.notes(ctx, term)
	if err != nil {
		return err
	}
	noted, _ := get[string](n, noteUnreadable)
	pages, version := 1, n.rows[noteUnreadable].Version
	if urgent || noted != "" {
		pages = urgentPages
	}
	for range pages {
		if w.from == (store.Name{}) {
			w.clean, w.note = true, version
		}
		var key string
		if key, w.from, err = b.FindUnreadable(ctx, w.from); err != nil {
			return err
		}
		switch ended := w.from == (store.Name{}); {
		case key != "":
			w.clean = false
			return b.noteUnreadable(ctx, n, shortKey(key))
		case ended && w.clean && w.note == version:
			return b.noteUnreadable(ctx, n, "")
		}
	}
	return nil
}

// noteUnreadable stores a key that can't be read, or "" for none.
func (b *bucket) noteUnreadable(ctx context.Context, n notes, key string) error {
	if noted, _ := get[string](n, noteUnreadable); noted == key {
		return nil
	}
	_, err := b.Commit(ctx, objects.Record{Term: n.term, Notes: []objects.Note{put(n, noteUnreadable, key)}})
	return err
}

// unreadable returns a sentence about a mirror whose contents can't be read, or "".
func (n notes) unreadable() string {
	key, _ := get[string](n, noteUnreadable)
	if key == "" {
		return ""
	}
	return fmt.Sprintf("volumes of the mirror are down or gone, so it can't read objects such as %s. If they are gone, site.verify -fix at the home sends the objects again", key)
}
