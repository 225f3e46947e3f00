package objects

import (
	"context"

	"weed/filer/store"
)

// deletesAtOnce is how many objects one change removes.
const deletesAtOnce = 200

// DeleteAll is Delete for the objects whose keys have a prefix, some at a time: what fails in between leaves the rest. may is asked
// before each; its error ends it. Errors: ErrNoBucket.
func (b *Buckets) DeleteAll(ctx context.Context, bucket, prefix string, may func(key string) error) error {
	opts := store.PageOptions{Prefix: prefix, Limit: deletesAtOnce, Bodies: true}
	for {
		var page store.Page
		_, err := b.mutate(ctx, asClient{}, bucket, func(m *mutation) (err error) {
			page, err = b.rows.Rows(ctx, bucket, store.Objects, opts)
			for i := 0; i < len(page.Rows) && err == nil; i++ {
				var o *Object
				if o, err = objectOf(&page.Rows[i]); err == nil {
					err = may(o.Key)
				}
				if err == nil {
					_, err = m.hide(o.Key, o, "")
				}
			}
			return err
		})
		if err != nil || !page.More {
			return err
		}
		opts.From = page.Next
	}
}
