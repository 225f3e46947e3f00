package objects

import (
	"context"
	"errors"
	"time"

	"weed/filer/codec"
	"weed/filer/store"
)

// prober is a Blobs that can tell quickly whether a blob can be read. A read would wait for a volume that is down.
type prober interface {
	// Probe returns ErrGone if the blob is surely missing, and another error if its volume does not respond.
	Probe(ctx context.Context, c *codec.Chunk) error
}

const (
	probeTime = 5 * time.Second
	// The outcome for a volume holds for probeLife, or for probeShare times as long as the probe took.
	probeLife, probeShare = time.Second, 12
)

type probedVolume struct {
	err   error
	until time.Time
}

// probe returns an error if a volume with some of the content of a version is down or gone, and parity can't replace it. It asks for one blob of each volume, so it
// finds no damage of single blobs. The version must have been read with its content.
func (l Link) probe(ctx context.Context, o *Object) error {
	p, ok := l.b.blobs.(prober)
	if !ok {
		return nil
	}
	return l.b.Versions().EachChunks(ctx, l.bucket, o, func(chunks []codec.Chunk) error {
		var failures uint8 // of the current stripe. An ordinary chunk has the position 0, and no parity
		for i := range chunks {
			c := &chunks[i]
			if c.Fragment.Position == 0 {
				failures = 0
			}
			if err := l.probeVolume(ctx, p, c); err != nil {
				failures++
				if failures > c.Fragment.Parity {
					return err
				}
			}
		}
		return nil
	})
}

func (l Link) probeVolume(ctx context.Context, p prober, c *codec.Chunk) error {
	fid := c.FID
	if fid.Volume == 0 { // a gap, or a content that is stored in its row
		return nil
	}
	began := l.b.machine()
	if known, found := l.b.probed.Load(fid.Volume); found && began.Before(known.(probedVolume).until) {
		return known.(probedVolume).err
	}
	asking, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	err := p.Probe(asking, c)
	if now := l.b.machine(); ctx.Err() == nil && !errors.Is(err, ErrGone) { // a missing blob says nothing about the others
		l.b.probed.Store(fid.Volume, probedVolume{err, now.Add(max(probeLife, probeShare*now.Sub(began)))})
	}
	return err
}

// isUnreadable is probe for a caller that has to tell its outcome from a failure of the store.
func (l Link) isUnreadable(ctx context.Context, o *Object) (bool, error) {
	err := l.probe(ctx, o)
	if err != nil && (ctx.Err() != nil || errors.Is(err, ErrUnavailable)) {
		return false, err
	}
	return err != nil, nil
}

var errVolumesGone = errors.New("the volumes with its content are down or gone")

// checkReadable lets a dry run promise only what can be read, and a restore fail at once.
func (l Link) checkReadable(ctx context.Context, o *Object) error {
	lost, err := l.isUnreadable(ctx, o)
	if lost {
		return errVolumesGone
	}
	return err
}

// Probing returns a link whose Sums and Entries take a version for different if its volumes are down or gone.
func (l Link) Probing() Link {
	l.probes = true
	return l
}

// FindUnreadable probes one page of versions from a name on. It returns the first key whose volumes are down or gone, or "". next is from
// of the next call: that key, the next page, or the zero name after the last page.
func (l Link) FindUnreadable(ctx context.Context, from store.Name) (key string, next store.Name, _ error) {
	page, err := l.b.Versions().Rows(ctx, l.bucket, store.PageOptions{From: from, Limit: scannedAtOnce, Bodies: true})
	if err != nil {
		return "", from, err
	}
	for i := range page.Rows {
		o, damage := objectOf(&page.Rows[i])
		if damage != nil { // a comparison reports that
			continue
		}
		if lost, err := l.isUnreadable(ctx, o); err != nil {
			return "", from, err
		} else if lost {
			return o.Key, store.Name{Key: o.Key}, nil
		}
	}
	if page.More {
		next = page.Next
	}
	return "", next, nil
}

// AsideBytes returns the size of what is set aside. A content that is gone takes no space, and does not count.
func (l Link) AsideBytes(ctx context.Context) (bytes int64, _ error) {
	for kept, err := range l.Aside(ctx, "", store.Name{}) {
		lost := false
		if err == nil {
			lost, err = l.isUnreadable(ctx, &kept.Object)
		}
		if err != nil {
			return 0, err
		}
		if !lost {
			bytes += kept.Size
		}
	}
	return bytes, nil
}
