package console

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"weed/client"
	"weed/internal/wire"
)

// mirrorPatience bounds the wait of the list of buckets for the states of their mirrors.
const mirrorPatience = 3 * time.Second

// mirrorsOf returns a few words about the mirror of each bucket that has one. Only an administrator may know of other sites.
func mirrorsOf(v *visit) map[string]string {
	if !v.Admin {
		return nil
	}
	f, err := v.openFiler()
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	ctx, cancel := context.WithTimeout(v.asking, mirrorPatience)
	defer cancel()
	now, _ := f.Sites(ctx, wire.SiteOrder{Do: wire.SiteStatus}) // the bucket's settings show why that fails
	words := map[string]string{}
	for i := range now.Buckets {
		l, way := &now.Buckets[i], "mirrored to "
		switch l.Role {
		case "unlinked":
			continue
		case "mirror":
			way = "mirror of "
		}
		words[l.Bucket] = way + l.Site + " (" + l.State() + ")"
	}
	return words
}

// showSite shows how far the mirror of a bucket is behind. A bucket without a link has no such panel.
func showSite(p *place, box *panel) error {
	f, err := p.openFiler()
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	now, err := f.Sites(p.asking, wire.SiteOrder{Do: wire.SiteStatus})
	now.Sites, now.Buckets = nil, slices.DeleteFunc(now.Buckets, func(l wire.BucketLink) bool { return l.Bucket != p.bucket })
	if box.Omit = len(now.Buckets) == 0; box.Omit {
		if errors.Is(err, client.ErrNotFound) { // the server is not upgraded yet, so it has no links
			return nil
		}
		return err
	}
	l := &now.Buckets[0]
	if box.State = (cell{Text: l.State(), Class: good, Badge: true}); l.IsTroubled() {
		box.State.Class = warning
	}
	box.Help = strings.Join(append(now.Troubles(), "The command weed site changes the link."), " ")
	box.Table = plainTable("", "This site is the", "Other site", "Lag", "Waiting keys", "Waiting bytes")
	box.Table.Rows = append(box.Table.Rows, []cell{{Text: l.Role}, {Text: l.Site}, {Text: (time.Duration(l.LagSeconds) * time.Second).String()},
		{Text: strconv.FormatInt(l.LagKeys, 10)}, {Text: strconv.FormatInt(l.LagBytes, 10)}})
	return nil
}
