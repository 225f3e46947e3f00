package s3

import (
	"context"
	"errors"
	"sync"
	"time"

	"weed/filer/objects"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
	"weed/s3/access"
)

// bucketsPatience is how long the first requests wait for Config.Buckets.
const bucketsPatience = 2 * time.Second

// beginBuckets creates Config.Buckets in a goroutine of group. It waits for the first attempt, because some scripts wait only for the port.
func (s *Server) beginBuckets(ctx context.Context, group *sync.WaitGroup) {
	s.lacksBuckets.Store(len(s.cfg.Buckets) > 0)
	waiting, stopWaiting := context.WithTimeout(ctx, bucketsPatience)
	group.Go(func() {
		defer stopWaiting()
		for _, name := range s.cfg.Buckets {
			missing := outage.New(s.log, outage.Grace, "a bucket was not created: trying again", "the bucket is created")
			for wait := time.Second; ; wait = min(2*wait, 10*time.Second) {
				err := s.ensureBucket(ctx, name)
				missing.Note(err, "bucket", name)
				if err == nil {
					break
				}
				stopWaiting()
				if !pause.For(ctx, wait) {
					return
				}
			}
		}
		s.bucketsCreated()
		s.lacksBuckets.Store(false)
	})
	<-waiting.Done()
}

// ensureBucket returns nil if the bucket exists afterwards.
func (s *Server) ensureBucket(ctx context.Context, name string) error {
	if _, missing := s.settings.Read(ctx, name); missing == nil { // a store that refuses writes may have it from an earlier start
		return nil
	}
	if s.cfg.Guard.Store().AwaitConfirmation(ctx) != nil {
		return ctx.Err()
	}
	_, err := s.createBucket(ctx, name, objects.Bucket{Owner: access.Root, Ownership: s.ownership})
	if errors.Is(err, objects.ErrBucketExists) {
		return nil
	}
	return err
}
