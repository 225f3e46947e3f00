package shell

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/internal/ops/gateway"
	"weed/internal/wire"
)

var s3BucketCommands = []Spec{
	{
		Name: "s3.bucket.list", Short: "List the buckets of the S3 gateway.",
		Long:    "With -sizes it counts all current objects, old versions and open uploads: some seconds for each million.",
		Example: "s3.bucket.list -sizes",
		New:     func() Command { return new(s3BucketList) },
	},
	{
		Name: "s3.bucket.create", Args: "bucket", Short: "Make a bucket.",
		Example: "s3.bucket.create photos",
		New:     func() Command { return new(s3BucketCreate) },
	},
	{
		Name: "s3.bucket.delete", Args: "bucket", Short: "Delete an empty bucket.",
		Long:    "A mirror of the bucket at another site is not deleted.",
		Example: "s3.bucket.delete photos", Complete: completeBuckets,
		New: func() Command { return new(s3BucketDelete) },
	},
	{
		Name: "s3.bucket.convert", Args: "directory", Short: "Make a bucket of the directory /buckets/NAME of the filer, without copying content.",
		Long: "Files become objects with the same chunks, types, times, tags and ETags. Those with a time to live, which objects have not,\n" +
			"go to /lost+found. Until it is done the directory takes no writes. When it is broken off, give it again: it goes on.",
		Example: "s3.bucket.convert -yes photos",
		New:     func() Command { return new(s3BucketConvert) },
	},
}

// s3Bucket is a bucket as s3.bucket.list prints it.
type s3Bucket struct {
	Name          string `json:"name"`
	CreatedSecond int64  `json:"createdSecond"`
	*s3Usage             // with -sizes
}

// s3Usage is what a bucket holds.
type s3Usage struct {
	Objects        int64 `json:"objects"`
	SizeBytes      int64 `json:"sizeBytes"`
	*wire.Unlisted       // nil if the key may not list versions and uploads
}

// s3UsageOf lists all that a bucket holds, or only its objects if the key may not list more.
func s3UsageOf(ctx context.Context, s3 *gateway.Client, bucket string) (*s3Usage, error) {
	if all, err := s3.Usage(ctx, bucket); err == nil {
		return &s3Usage{int64(all.Objects), int64(all.ObjectBytes), new(wire.Unlisted(all.Unlisted))}, nil
	} else if !gateway.HasStatus(err, http.StatusForbidden) {
		return nil, fmt.Errorf("%s: %w", bucket, err)
	}
	u := &s3Usage{}
	for from := ""; ; {
		page, err := s3.List(ctx, bucket, "", "", from)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", bucket, err)
		}
		u.Objects += int64(len(page.Objects))
		for _, o := range page.Objects {
			u.SizeBytes += int64(o.Size)
		}
		if from = page.Next; from == "" {
			return u, nil
		}
	}
}

// bucketsAtOnce is how many buckets are counted at the same time.
const bucketsAtOnce = 16

// addUsages counts what the buckets hold.
func addUsages(ctx context.Context, link *gatewayLink, buckets []s3Bucket) error {
	s3, done := link.forMany(bucketsAtOnce)
	defer done()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(bucketsAtOnce)
	for i := range buckets {
		group.Go(func() (err error) {
			buckets[i].s3Usage, err = s3UsageOf(ctx, s3, buckets[i].Name)
			return err
		})
	}
	return group.Wait()
}

// totalOf sums up what the table shows.
func totalOf(buckets []s3Bucket) *s3Usage {
	sum := &s3Usage{Unlisted: &wire.Unlisted{}}
	for _, b := range buckets {
		if sum.Objects, sum.SizeBytes = sum.Objects+b.Objects, sum.SizeBytes+b.SizeBytes; b.Unlisted == nil {
			sum.Unlisted = nil
		} else if sum.Unlisted != nil {
			sum.OldVersionBytes, sum.UploadBytes = sum.OldVersionBytes+b.OldVersionBytes, sum.UploadBytes+b.UploadBytes
		}
	}
	return sum
}

func (u *s3Usage) cells() []any {
	return append([]any{u.Objects, size(uint64(u.SizeBytes))}, unlistedCells(u.Unlisted)...)
}

// unlistedCells returns the cells for the old versions and the open uploads.
func unlistedCells(u *wire.Unlisted) []any {
	if u == nil {
		return []any{"unknown", "unknown"}
	}
	return []any{size(u.OldVersionBytes), size(u.UploadBytes)}
}

// s3Buckets lists all buckets.
func s3Buckets(ctx context.Context, s3 *gateway.Client) ([]s3Bucket, error) {
	buckets := []s3Bucket{}
	for from := ""; ; {
		page, err := s3.Buckets(ctx, "", from)
		if err != nil {
			return nil, err
		}
		for _, b := range page.List {
			buckets = append(buckets, s3Bucket{Name: b.Name, CreatedSecond: b.CreationDate.Unix()})
		}
		if from = page.Next; from == "" {
			return buckets, nil
		}
	}
}

type s3BucketList struct {
	noArgs
	output
	sizes bool
}

func (c *s3BucketList) Flags(f *Flags) {
	c.output.Flags(f)
	f.Switch(&c.sizes, "sizes", "Count the objects and their bytes, too.")
}

func (c *s3BucketList) Run(ctx context.Context, e *Env) error {
	link, err := e.linkToGateway(ctx)
	if err != nil {
		return err
	}
	buckets, err := s3Buckets(ctx, &link.client)
	if c.sizes && err == nil {
		err = addUsages(ctx, link, buckets)
	}
	if err != nil {
		return err
	}
	return c.print(e, buckets, func(w io.Writer) {
		titles := []string{"BUCKET", "CREATED"}
		if c.sizes {
			titles = append(titles, ">OBJECTS", ">SIZE", ">OLD VERSIONS", ">OPEN UPLOADS")
		}
		t := newTable(titles...)
		for _, b := range buckets {
			cells := []any{b.Name, time.Unix(b.CreatedSecond, 0).UTC().Format(time.DateTime)}
			if c.sizes {
				cells = append(cells, b.cells()...)
			}
			t.add(cells...)
		}
		if c.sizes && len(buckets) > 0 {
			t.add(append([]any{"Total", ""}, totalOf(buckets).cells()...)...) // the name of a bucket has no capital letter
		}
		t.write(w)
	})
}

type s3BucketCreate struct {
	output
	bucket string
}

func (c *s3BucketCreate) Check(args []string) (err error) {
	c.bucket, err = oneArg(args, "the name of a bucket is")
	return err
}

func (c *s3BucketCreate) Run(ctx context.Context, e *Env) error {
	s3, err := e.openGateway(ctx)
	if err != nil {
		return err
	}
	if err := s3.Put(ctx, gateway.Request{Bucket: c.bucket}, nil); err != nil {
		return err
	}
	return c.print(e, map[string]string{"created": c.bucket}, func(w io.Writer) { fmt.Fprintf(w, "The bucket %s is ready.\n", c.bucket) })
}

type s3BucketDelete struct {
	output
	bucket string
}

func (c *s3BucketDelete) Check(args []string) (err error) {
	c.bucket, err = oneArg(args, "the name of a bucket is")
	return err
}

func (c *s3BucketDelete) Run(ctx context.Context, e *Env) error {
	s3, err := e.openGateway(ctx)
	if err != nil {
		return err
	}
	links := slices.DeleteFunc(e.mirrored(ctx), func(l wire.BucketLink) bool { return l.Bucket != c.bucket })
	if err := s3.Delete(ctx, gateway.Request{Bucket: c.bucket}); err != nil {
		return err
	}
	return c.print(e, map[string]string{"deleted": c.bucket}, func(w io.Writer) {
		if fmt.Fprintf(w, "%s is deleted.\n", c.bucket); len(links) == 0 {
			return
		}
		fmt.Fprintf(w, "Its mirror at %s stays. site.unlink there lets you delete it.\n", links[0].Site)
		if waiting := int(links[0].LagKeys); waiting > 0 {
			fmt.Fprintf(w, "The mirror has not confirmed the last changes of %s, and may still show deleted objects.\n", count(waiting, "key"))
		}
	})
}

func completeBuckets(ctx context.Context, e *Env) (names []string, err error) {
	s3, err := e.openGateway(ctx)
	if err != nil {
		return nil, err
	}
	buckets, err := s3Buckets(ctx, s3)
	for _, b := range buckets {
		names = append(names, b.Name)
	}
	return names, err
}
