package sites

import (
	"context"

	"weed/filer/objects"
	"weed/filer/store"
)

// Forget ends all links of a store that is a copy of a site, and calls no other site. Mirrors become ordinary buckets.
func Forget(ctx context.Context, metadata store.Store, buckets *objects.Buckets) error {
	s := &Service{Store: metadata, Buckets: func() (*objects.Buckets, error) { return buckets, nil }}
	list, err := s.allBuckets(ctx)
	if err != nil {
		return err
	}
	for i := range list {
		if !list[i].Site.IsLinked() {
			continue
		}
		err := objects.LinkOf(buckets, list[i].Name).SetSite(ctx, func(in *objects.Bucket) (objects.Site, error) {
			return objects.Site{Role: objects.Unlinked, Peer: in.Site.Peer, Epoch: in.Site.Epoch, Term: newID()}, nil
		})
		if err != nil {
			return err
		}
	}
	if r, _, err := s.registry(ctx); err != nil || len(r.Sites) == 0 {
		return err
	}
	return s.changeRegistry(ctx, func(r *registry) error {
		r.Sites = nil
		return nil
	})
}
