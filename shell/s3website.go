package shell

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"weed/internal/ops/gateway"
	"weed/s3/xmlbody"
)

var s3WebsiteCommands = []Spec{{
	Name: "s3.bucket.website", Args: "bucket", Short: "Show the website of a bucket, publish the bucket as a website, or remove the website.",
	Long: "-publish makes all objects of the bucket public, as s3.bucket.access -public does. Routing rules and the settings that you omit stay.\n" +
		"A gateway serves websites if it was started with -s3.website.port.",
	Example: "s3.bucket.website -publish blog", Complete: completeBuckets,
	New: func() Command { return new(s3Website) },
}}

type s3Website struct {
	inBucket
	publish, remove     bool
	index, missing, spa string
}

func (c *s3Website) Flags(f *Flags) {
	c.output.Flags(f)
	f.Switch(&c.publish, "publish", "Make the bucket a website, and let anybody download its objects.")
	f.String(&c.index, "index", "name", "The page of a folder. A new website has index.html.", nil)
	f.String(&c.missing, "error", "key", "The page for a missing or private object. A new website has 404.html.", nil)
	f.String(&c.spa, "spa", "on|off", "For single-page applications: a missing path gets the index, with the status 200.", nil)
	f.Switch(&c.remove, "remove", "Stop serving the website. The bucket stays public.")
}

func (c *s3Website) changes() bool { return c.publish || c.index+c.missing+c.spa != "" }

func (c *s3Website) Check(args []string) error {
	switch {
	case c.remove && c.changes():
		return usageErrorf("-remove does not go together with other settings")
	case c.spa != "" && c.spa != "on" && c.spa != "off":
		return usageErrorf("-spa is on or off")
	}
	return c.inBucket.Check(args)
}

// s3WebsiteState is a website as s3.bucket.website prints it.
type s3WebsiteState struct {
	Website    bool   `json:"website"`
	Public     bool   `json:"public"`
	URL        string `json:"url,omitempty"`
	Index      string `json:"index,omitempty"`
	Error      string `json:"error,omitempty"`
	SinglePage bool   `json:"singlePage,omitempty"`
	RedirectTo string `json:"redirectTo,omitempty"`
	Rules      int    `json:"rules,omitempty"` // besides the rule of a single-page application
}

func (c *s3Website) Run(ctx context.Context, e *Env) error {
	s3, err := e.openGateway(ctx)
	if err == nil && c.remove {
		err = s3.Delete(ctx, c.sub("website"))
	} else if err == nil && c.changes() {
		err = c.change(ctx, e, s3)
	}
	if err != nil {
		return err
	}
	site, url, err := s3.Website(ctx, c.bucket)
	if err != nil {
		return err
	}
	var s s3WebsiteState
	if site != nil {
		s = s3WebsiteState{Website: true, URL: url, Index: site.Index, Error: site.Error, SinglePage: site.IsSinglePage()}
		site.SetSinglePage(false)
		if s.Rules = len(site.Rules); site.RedirectAll != nil {
			s.RedirectTo = site.RedirectAll.Host
		}
	}
	if s.Public, err = s3.IsPublic(ctx, c.bucket); err != nil {
		return err
	}
	return c.print(e, s, func(w io.Writer) { s.write(w, c.bucket) })
}

func (c *s3Website) change(ctx context.Context, e *Env, s3 *gateway.Client) error {
	site, _, err := s3.Website(ctx, c.bucket)
	switch {
	case err != nil:
		return err
	case site == nil && !c.publish:
		return errors.New("the bucket is not a website: add -publish")
	case site == nil:
		site = &xmlbody.Website{Index: "index.html", Error: "404.html"}
	case site.RedirectAll != nil:
		return fmt.Errorf("the bucket redirects all requests to %s: give -remove first", site.RedirectAll.Host)
	}
	site.Index, site.Error = cmp.Or(c.index, site.Index), cmp.Or(c.missing, site.Error)
	if c.spa != "" || c.index != "" { // the rule names the index
		site.SetSinglePage(c.spa == "on" || c.spa == "" && site.IsSinglePage())
	}
	access := s3Access{inBucket: c.inBucket}
	var now s3AccessState
	if c.publish {
		if now, err = access.read(ctx, s3); err != nil {
			return err
		}
	}
	// The configuration comes first. If the store refuses it, the bucket stays private.
	if err := s3.Put(ctx, c.sub("website"), site.AppendXML(nil)); err != nil || !c.publish {
		return err
	}
	if len(now.policy) > 0 && !bytes.Equal(now.policy, access.publicPolicy()) {
		fmt.Fprintln(e.Err, "The bucket has a custom policy, which stays. That policy decides which objects the website shows.")
		return nil
	}
	return access.makePublic(ctx, e, s3, &now)
}

func (s *s3WebsiteState) write(w io.Writer, bucket string) {
	switch {
	case !s.Website && s.Public:
		fmt.Fprintf(w, "%s is not a website. Its objects are public: s3.bucket.access -private %s changes that.\n", bucket, bucket)
		return
	case !s.Website:
		fmt.Fprintf(w, "%s is not a website.\n", bucket)
		return
	case s.URL == "":
		fmt.Fprintf(w, "%s is a website, but this gateway serves no websites: start it with -s3.website.port.\n", bucket)
	default:
		fmt.Fprintf(w, "%s is a website at %s\n", bucket, s.URL)
	}
	if s.RedirectTo != "" {
		fmt.Fprintf(w, "It redirects all requests to %s.\n", s.RedirectTo)
		return
	}
	fmt.Fprintf(w, "Index document: %s\n", forTerminal(s.Index))
	if s.Error != "" {
		fmt.Fprintf(w, "Error document: %s\n", forTerminal(s.Error))
	}
	if s.SinglePage {
		fmt.Fprintln(w, "A missing path gets the index, as a single-page application needs.")
	}
	if s.Rules > 0 {
		fmt.Fprintf(w, "Routing rules: %d\n", s.Rules)
	}
	if !s.Public {
		fmt.Fprintln(w, "The bucket is not public. Visitors get 403, except for objects that an ACL or a policy allows.")
	}
}
