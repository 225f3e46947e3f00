package notify

import (
	"context"

	"weed/filer/objects"
)

// Forget removes all targets of a store that no server uses, with their waiting events and the rules that name them.
// The buckets must not be mirrors, whose rules can't be changed.
func Forget(ctx context.Context, buckets *objects.Buckets) error {
	queues, ok := buckets.Events().Queues()
	if !ok {
		return nil
	}
	users, err := (&Targets{Buckets: func() (*objects.Buckets, error) { return buckets, nil }}).users(ctx)
	if err != nil {
		return err
	}
	for _, names := range users {
		for _, name := range names {
			// A bucket that is still being imported takes no change. Its rules then name a missing target, and send nothing.
			bucket, err := buckets.Bucket(ctx, name)
			if err == nil && bucket.Pending() == nil {
				err = buckets.Events().SetRules(ctx, name, nil)
			}
			if err != nil {
				return err
			}
		}
	}
	all, err := queues.Queues(ctx)
	for i := 0; i < len(all) && err == nil; i++ {
		if _, err = dropAll(ctx, queues, &all[i]); err == nil {
			err = queues.RemoveQueue(ctx, all[i].Name)
		}
	}
	return err
}
