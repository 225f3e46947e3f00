package shell

import (
	"context"
	"fmt"
	"io"

	"weed/s3/xmlbody"
)

type s3Slash struct {
	inBucket
	drop, keep bool
}

func (c *s3Slash) Flags(f *Flags) {
	c.output.Flags(f)
	f.Switch(&c.drop, "drop", "Take /a.jpg for a.jpg, as MinIO does.")
	f.Switch(&c.keep, "keep", "Take /a.jpg for a key of its own, as AWS does.")
}

func (c *s3Slash) Check(args []string) error {
	if c.drop && c.keep {
		return usageErrorf("give -drop or -keep, not both")
	}
	return c.inBucket.Check(args)
}

func (c *s3Slash) Run(ctx context.Context, e *Env) error {
	s3, err := e.openGateway(ctx)
	if err != nil {
		return err
	}
	now := xmlbody.LeadingSlash{Drop: c.drop}
	if c.drop || c.keep {
		err = s3.Put(ctx, c.sub("leading-slash"), now.AppendXML(nil))
	} else {
		err = s3.GetXML(ctx, c.sub("leading-slash"), &now)
	}
	if err != nil {
		return err
	}
	return c.print(e, map[string]bool{"drop": now.Drop}, func(w io.Writer) {
		if now.Drop {
			fmt.Fprintf(w, "%s drops the leading slash of a key, as MinIO does.\n", c.bucket)
		} else {
			fmt.Fprintf(w, "%s keeps the leading slash of a key, as AWS does.\n", c.bucket)
		}
	})
}
