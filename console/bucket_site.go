package console

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"weed/client"
	"weed/internal/wire"
)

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
	box.Help = strings.Join(append(now.Troubles(), "The commands site.* in the shell change the link."), " ")
	box.Table = plainTable("", "This site is the", "Other site", "Lag", "Waiting keys", "Waiting bytes")
	box.Table.Rows = append(box.Table.Rows, []cell{{Text: l.Role}, {Text: l.Site}, {Text: (time.Duration(l.LagSeconds) * time.Second).String()},
		{Text: strconv.FormatInt(l.LagKeys, 10)}, {Text: strconv.FormatInt(l.LagBytes, 10)}})
	return nil
}
