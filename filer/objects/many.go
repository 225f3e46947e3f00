package objects

import (
	"context"

	"weed/filer/store"
)

// deletesAtOnce is how many objects one change removes.
const deletesAtOnce = 200

// DeleteAll removes the objects whose keys have a prefix, some at a time: what fails in between leaves the rest. may is asked
// before each; its error ends it. Errors: ErrNoBucket.
func (b *Buckets) DeleteAll(ctx context.Context, bucket, prefix string, may func(key string) error) error {
	opts := store.PageOptions{Prefix: prefix, Limit: deletesAtOnce, Bodies: true}
	for tries := 0; ; {
		page, err := b.rows.Rows(ctx, bucket, store.Objects, opts)
		if err != nil {
			return err
		}
		var c store.Change
		for i := range page.Rows {
			o, err := objectOf(&page.Rows[i])
			if err == nil {
				err = may(o.Key)
			}
			if err != nil {
				return err
			}
			c.Edits = append(c.Edits, store.Edit{Set: store.Objects, Name: store.Name{Key: o.Key}, Was: o.version, Do: store.Remove})
			o.letGo(&c)
		}
		if len(c.Edits) > 0 {
			if _, err = b.rows.Change(ctx, bucket, c); isConflict(err) && tries < maxConflicts {
				tries++
				continue // from the same place on
			}
			if err != nil {
				return err
			}
			b.collect(&c)
		}
		if !page.More {
			return nil
		}
		opts.From = page.Next
	}
}
