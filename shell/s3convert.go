package shell

import (
	"context"
	"fmt"
	"io"
	"strings"

	"weed/client/filer"
)

type s3BucketConvert struct {
	output
	consent
	bucket string
}

func (c *s3BucketConvert) Flags(f *Flags) {
	c.output.Flags(f)
	c.consent.Flags(f)
}

func (c *s3BucketConvert) Check(args []string) (err error) {
	c.bucket, err = oneArg(args, "the name of a directory below /buckets is")
	c.bucket = strings.TrimSuffix(strings.TrimPrefix(c.bucket, "/buckets/"), "/") // its path will do
	return err
}

func (c *s3BucketConvert) Run(ctx context.Context, e *Env) error {
	plan := fmt.Sprintf("This makes an S3 bucket of the directory /buckets/%s, which takes no writes until it is done, and a key from now on", c.bucket)
	if err := c.obtain(ctx, e, plan); err != nil {
		return err
	}
	done, err := e.Filer.ConvertBucket(ctx, c.bucket, func(now filer.Conversion) {
		if !now.Done {
			fmt.Fprintf(e.Err, "%s so far\n", count(int(now.Objects), "object"))
		}
	})
	if err != nil {
		return fmt.Errorf("%w; give the command again to go on", err)
	}
	return c.print(e, map[string]any{"bucket": c.bucket, "objects": done.Objects, "aside": done.Aside}, func(w io.Writer) {
		fmt.Fprintf(w, "%s is a bucket. Files that have become objects: %d.\n", c.bucket, done.Objects)
		if done.Aside > 0 {
			fmt.Fprintf(w, "Files that can't be objects, and are in /lost+found/buckets/%s now: %d.\n", c.bucket, done.Aside)
		}
	})
}
