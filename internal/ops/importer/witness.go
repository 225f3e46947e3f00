package importer

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"weed/internal/ops/gateway"
)

// witness compares the current objects of a bucket with versioning with the source's plain listing. The passes rely on the listing of
// versions, so they would repeat its faults.
func (p *pass) witness(ctx context.Context) error {
	return p.join(ctx, p.pages(ctx, url.Values{"list-type": {"2"}, "max-keys": {pageSize}}), func(ctx context.Context, listed, here []version) error {
		if sameCurrent(listed, here) {
			return nil
		}
		named := &version{}
		named.Key = keyOf(listed, here)
		if _, known := p.reported.Load(digestOf(p.nameKey(named.Key))); known {
			return nil
		}
		p.workers.Go(func() error {
			return p.attempt(ctx, named, func() error { return p.checkCurrent(ctx, named.Key, here) })
		})
		return ctx.Err()
	})
}

// sameCurrent reports whether clients get the same content of a key from both sides, or none. Both lists go from new to old.
func sameCurrent(there, here []version) bool {
	if len(here) == 0 || here[0].DeleteMarker {
		return len(there) == 0
	}
	return len(there) > 0 && sameContent(&there[0], &here[0])
}

// checkCurrent decides a key on which the listings disagree. What a client gets from the source counts, because a plain listing may
// lack keys, or show directories.
func (p *pass) checkCurrent(ctx context.Context, key string, here []version) error {
	var served []version
	gives := "no object"
	switch v, err := p.find(ctx, key, ""); {
	case err == nil:
		served, gives = []version{*v}, fmt.Sprintf("an object of %d bytes with the ETag %.100q", v.Size, v.ETag)
	case !isGone(err) && !gateway.HasStatus(err, http.StatusMethodNotAllowed): // some servers answer so for a delete marker
		return err
	}
	if sameCurrent(served, here) {
		return nil
	}
	there, err := ofKey(p.listed(ctx, key), key)
	switch {
	case err != nil:
		return err
	case len(there) > 0 && (len(here) == 0 || !looksDone(there[:1], here[:1])):
		p.Report.changed(p.nameKey(key))
	case len(there)+len(here) == 0:
		p.Report.Differs(p.nameKey(key), "it is missing, because the source's listing of versions lacks it: name it with -keys")
	default:
		p.Report.Differs(p.nameKey(key), "the source gives its clients "+gives+", but its listing of versions disagrees. "+
			"Clients here get what that listing says: write or delete the key again at the source")
	}
	return nil
}
