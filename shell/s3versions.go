package shell

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"weed/internal/ops/gateway"
)

var s3VersionCommands = []Spec{
	{
		Name: "s3.bucket.versioning", Args: "bucket", Short: "Show, enable or suspend the versioning of a bucket.",
		Long:    "A bucket with versioning keeps what is overwritten or deleted. Old versions use space until a lifecycle rule removes them.",
		Example: "s3.bucket.versioning -enable photos", Complete: completeBuckets,
		New: func() Command { return new(s3Versioning) },
	},
	{
		Name: "s3.bucket.versions", Args: "bucket [prefix]", Short: "List the versions and delete markers of a bucket, newest first for each key.",
		Example: "s3.bucket.versions photos 2026/", Complete: completeBuckets,
		New: func() Command { return new(s3Versions) },
	},
	{
		Name: "s3.bucket.rewind", Args: "bucket [prefix]", Short: "Make a bucket with versioning look as it did at a time.",
		Long: "The command adds versions and delete markers, and destroys nothing. It prints the command that undoes it.\n" +
			"A key whose version of that time was deleted stays as it is, and the command fails after all other keys are done.",
		Example: "s3.bucket.rewind -to=2h -dryRun photos", Complete: completeBuckets,
		New: func() Command { return new(s3Rewind) },
	},
	{
		Name: "s3.bucket.lock", Args: "bucket", Short: "Show or enable the object lock of a bucket, and set its default retention.",
		Long: "Object lock enables versioning, too, and can never be disabled. The default retention applies to versions that are written later.\n" +
			"Without -mode, the default retention stays as it is.",
		Example: "s3.bucket.lock -enable -mode=governance -days=30 backups", Complete: completeBuckets,
		New: func() Command { return new(s3Lock) },
	},
	{
		Name: "s3.bucket.lifecycle", Args: "bucket", Short: "Show, add or remove lifecycle rules, or list what they would remove.",
		Long: "-id with an action adds a rule, or replaces the rule with that id. With -dryRun nothing changes: the command lists what\n" +
			"the resulting rules would remove. S3 clients can also set rules by tag, size and date.",
		Example: "s3.bucket.lifecycle -id=logs -prefix=logs/ -days=30 -dryRun photos", Complete: completeBuckets,
		New: func() Command { return new(s3Lifecycle) },
	},
	{
		Name: "s3.bucket.quota", Args: "bucket", Short: "Show or set the quota of a bucket.",
		Long:    "Old versions and unfinished uploads count, too. A limit of 0 is none. A limit that is not given stays as it is.",
		Example: "s3.bucket.quota -size=100GiB -objects=1000000 photos", Complete: completeBuckets,
		New: func() Command { return new(s3Quota) },
	},
	{
		Name: "s3.bucket.slash", Args: "bucket", Short: "Show or set whether a bucket drops the leading slash of a key.",
		Long:    "-drop is refused while the bucket has a key that begins with a slash, or while a server runs 0.5.0 or an earlier release.",
		Example: "s3.bucket.slash -drop photos", Complete: completeBuckets,
		New: func() Command { return new(s3Slash) },
	},
}

// inBucket is a part of commands about one bucket.
type inBucket struct {
	output
	bucket, prefix string
}

// Check implements Command.
func (b *inBucket) Check(args []string) (err error) {
	b.bucket, err = oneArg(args, "the name of a bucket is")
	return err
}

// checkWithPrefix is Check for a command that takes a prefix, too.
func (b *inBucket) checkWithPrefix(args []string) error {
	if len(args) > 1 {
		b.prefix, args = args[1], append(args[:1:1], args[2:]...)
	}
	return b.Check(args)
}

// sub returns the request for a subresource of the bucket.
func (b *inBucket) sub(name string) gateway.Request {
	return gateway.Request{Bucket: b.bucket, Query: gateway.Sub(name)}
}

// forTerminal returns a key or another text of a user, in quotes if it has control characters.
func forTerminal(text string) string {
	if quoted := strconv.Quote(text); quoted[1:len(quoted)-1] != text {
		return quoted
	}
	return text
}

type s3Versioning struct {
	inBucket
	enable, suspend bool
}

func (c *s3Versioning) Flags(f *Flags) {
	c.output.Flags(f)
	f.Switch(&c.enable, "enable", "Keep versions from now on.")
	f.Switch(&c.suspend, "suspend", "Keep no further versions. Existing versions stay.")
}

func (c *s3Versioning) Check(args []string) error {
	if c.enable && c.suspend {
		return usageErrorf("give -enable or -suspend, not both")
	}
	return c.inBucket.Check(args)
}

func (c *s3Versioning) Run(ctx context.Context, e *Env) error {
	s3, err := e.openGateway(ctx)
	if err != nil {
		return err
	}
	if c.enable {
		err = s3.SetVersioning(ctx, c.bucket, gateway.Enabled)
	} else if c.suspend {
		err = s3.SetVersioning(ctx, c.bucket, gateway.Suspended)
	}
	var now string
	if err == nil {
		now, err = s3.Versioning(ctx, c.bucket)
	}
	if err != nil {
		return err
	}
	status := cmp.Or(strings.ToLower(now), "off")
	return c.print(e, map[string]string{"bucket": c.bucket, "versioning": status}, func(w io.Writer) {
		fmt.Fprintf(w, "Versioning of %s is %s.\n", c.bucket, status)
	})
}

type s3Versions struct{ inBucket }

// s3Version is an entry of a listing of versions.
type s3Version struct {
	Key          string    `json:"key"`
	ID           string    `json:"versionId"`
	IsLatest     bool      `json:"latest"`
	Marker       bool      `json:"deleteMarker"`
	LastModified time.Time `json:"modified"`
	Size         uint64    `json:"sizeBytes"`
}

func (c *s3Versions) Check(args []string) error { return c.checkWithPrefix(args) }

// Run prints page by page, because a bucket may have any number of versions.
func (c *s3Versions) Run(ctx context.Context, e *Env) error {
	s3, err := e.openGateway(ctx)
	if err != nil {
		return err
	}
	query := gateway.VersionQuery{Prefix: c.prefix, Limit: 1000}
	for more := true; more; {
		page, err := s3.Versions(ctx, c.bucket, query)
		if err != nil {
			return err
		}
		for _, listed := range page.Versions {
			v := s3Version{Key: listed.Key, ID: listed.ID, IsLatest: listed.IsLatest, Marker: listed.IsMarker(), LastModified: listed.LastModified, Size: listed.Size}
			what, state := size(v.Size), "old"
			if v.Marker {
				what = "deleted"
			}
			if v.IsLatest {
				state = "latest"
			}
			if err := c.print(e, v, func(w io.Writer) {
				fmt.Fprintf(w, "%s  %-26s  %-6s  %8s  %s\n", v.LastModified.UTC().Format(timeWithMillis), v.ID, state, what, forTerminal(v.Key))
			}); err != nil {
				return err
			}
		}
		query.AfterKey, query.AfterVersion, more = page.NextKey, page.NextVersion, page.IsTruncated
	}
	return nil
}
