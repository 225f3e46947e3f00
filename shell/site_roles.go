package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"weed/internal/wire"
)

// siteRole is a command that changes the role of one bucket, or of all.
type siteRole struct {
	output
	consent
	do    string
	order wire.SiteOrder
}

func (c *siteRole) Flags(f *Flags) {
	if c.output.Flags(f); c.do != wire.SiteMirror {
		c.consent.Flags(f)
	}
	switch c.do {
	case wire.SiteMirror:
		f.String(&c.order.Site, "to", "site", "The site that gets the mirror.", nil)
		f.Switch(&c.order.All, "all", "Every bucket, future buckets, and the users with their keys and policies.")
	case wire.SiteDemote:
		f.String(&c.order.Site, "to", "site", "The site that has the home.", nil)
	default:
		f.Switch(&c.order.All, "all", "Every bucket that is linked with the site.")
		f.String(&c.order.Site, "site", "site", "With -all: the other site, if there are several.", nil)
	}
	if c.do == wire.SitePromote {
		f.Switch(&c.order.Force, "force", "Do not wait for the home, because it is gone.")
	}
}

func (c *siteRole) Check(args []string) (err error) {
	if c.order.Do = c.do; c.order.Site == "" && (c.do == wire.SiteMirror || c.do == wire.SiteDemote) {
		return usageErrorf("-to is needed")
	}
	if c.order.All {
		return noArgs{}.Check(args)
	}
	c.order.Bucket, err = oneArg(args, "a bucket is")
	return err
}

func (c *siteRole) Run(ctx context.Context, e *Env) error {
	o := &c.order
	now, err := e.Filer.Sites(ctx, wire.SiteOrder{Do: wire.SiteStatus})
	if err != nil {
		return err
	}
	if o.All && o.Site == "" {
		if len(now.Sites) != 1 {
			return errors.New("name the other site with -site: site.status lists the sites")
		}
		o.Site = now.Sites[0].Name
	}
	links := slices.DeleteFunc(now.Buckets, func(l wire.BucketLink) bool { return o.All && l.Site != o.Site || !o.All && l.Bucket != o.Bucket })
	if c.do == wire.SiteAccept {
		for i := range now.Sites {
			if s := &now.Sites[i]; o.All && s.Name == o.Site { // the offer about users has no bucket
				links = append(links, wire.BucketLink{Site: s.Name, Offer: s.Offer})
			}
		}
		return c.accept(ctx, e, links)
	}
	if c.do == wire.SitePromote {
		if err := c.preview(ctx, e); err != nil {
			return err
		}
	}
	if plan := c.plan(links); plan != "" {
		if err := c.obtain(ctx, e, plan); err != nil {
			return err
		}
	}
	done, err := e.Filer.Sites(ctx, *o)
	if err != nil {
		return err
	}
	return c.print(e, done, func(w io.Writer) { c.write(w, &done) })
}

// preview names what will behave differently after a promotion.
func (c *siteRole) preview(ctx context.Context, e *Env) error {
	order := c.order
	order.Do = wire.SitePreviewPromotion
	would, err := e.Filer.Sites(ctx, order)
	if len(would.Notes) > 0 {
		fmt.Fprintln(e.Err, "After the promotion:")
	}
	for _, note := range would.Notes {
		fmt.Fprintf(e.Err, "  %s\n", forTerminal(note))
	}
	if err != nil && ctx.Err() == nil { // a failover must also work on a server that is not upgraded yet, or with a damaged setting
		fmt.Fprintf(e.Err, "Not all that will behave differently is known: %v.\n", err)
	}
	return ctx.Err()
}

// plan says what needs consent, or returns "".
func (c *siteRole) plan(links []wire.BucketLink) string {
	if c.do == wire.SiteDemote {
		return fmt.Sprintf("%s becomes read-only. After you have accepted that, all that differs from its home at %s is set aside", c.order.Bucket, c.order.Site)
	}
	var lines []string
	for i := range links {
		switch l := &links[i]; {
		case c.do == wire.SiteUnlink && l.Role == "mirror":
			lines = append(lines, fmt.Sprintf("%s gets no more changes from %s, and clients can write it", l.Bucket, l.Site))
		case c.do == wire.SiteUnlink:
			lines = append(lines, fmt.Sprintf("%s is no longer mirrored to %s. %s of it have not arrived there", l.Bucket, l.Site, count(int(l.LagKeys), "changed key")))
		case !c.order.Force || l.Role == "home":
		case l.Role == "leaving":
			lines = append(lines, fmt.Sprintf("%s takes writes again. If %s has become its home, those writes will be set aside", l.Bucket, l.Site))
		case l.CompleteAsOf.IsZero():
			lines = append(lines, fmt.Sprintf("The first copy of %s from %s is not known to be complete: any object may be missing", l.Bucket, l.Site))
		default:
			lines = append(lines, fmt.Sprintf("Changes of %s since %s may be missing. At the last call of %s, %s waited", l.Bucket, siteTime(l.CompleteAsOf),
				l.Site, count(int(l.LagKeys), "key")))
		}
	}
	if c.do == wire.SiteUnlink && c.order.All {
		lines = append(lines, "Users are no longer mirrored. Those that were mirrored to this site are deleted here")
	}
	if c.order.Force && len(lines) > 0 {
		lines = append(lines, "A home that is only cut off still takes writes: stop its clients")
	}
	return strings.Join(lines, ".\n")
}

func siteTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func (c *siteRole) write(w io.Writer, done *wire.SiteResult) {
	what := c.order.Bucket
	if c.order.All {
		what = count(int(done.Count), "bucket")
	}
	switch {
	case c.do == wire.SiteMirror:
		if c.order.All {
			what = "Every bucket"
		}
		fmt.Fprintf(w, "%s is mirrored to %s from now on. site.status shows the progress.\n", what, c.order.Site)
		fmt.Fprintln(w, "The deletion of a bucket or of an encryption key never follows.")
	case c.do == wire.SiteUnlink:
		fmt.Fprintf(w, "Unlinked %s.\n", what)
	case c.do == wire.SiteDemote:
		fmt.Fprintf(w, "%s waits until %s has compared the sites. Run site.mirror there if needed, and then site.accept here.\n", what, c.order.Site)
	case done.Count > 0:
		fmt.Fprintf(w, "This site is the home of %s now.\n", what)
	case c.order.All:
		fmt.Fprintln(w, "This site has no mirror to promote.")
	}
	writeNotes(w, done.Notes)
}

func (c *siteRole) accept(ctx context.Context, e *Env, links []wire.BucketLink) error {
	// A key fails at a mirror only because a lock has refused its change.
	links = slices.DeleteFunc(links, func(l wire.BucketLink) bool { return l.Offer == nil && (l.Role != "mirror" || len(l.Failing) == 0) })
	if len(links) == 0 {
		return errors.New("there is nothing to accept yet. The home compares the sites by itself when it can reach this site: check site.status there, and repeat this command")
	}
	var plan strings.Builder
	for i := range links {
		l, o := &links[i], links[i].Offer
		if o == nil {
			fmt.Fprintf(&plan, "%s has asked to remove locked versions of %s, or to shorten their retention. The last key was %q.\n", l.Site, l.Bucket, l.Failing[0].Key)
			l.Offer = &wire.SiteOffer{}
			continue
		}
		fmt.Fprintf(&plan, "As of %s, following %s adds %s to %s, changes %d and removes %d", siteTime(o.At), l.Site, count(int(o.Added), "key"), cmp.Or(l.Bucket, "the users"), o.Changed, o.Removed)
		if o.Settings {
			plan.WriteString(", and changes its settings")
		}
		plan.WriteString(".\n")
		for _, example := range o.Examples {
			fmt.Fprintf(&plan, "  %s\n", forTerminal(example))
		}
	}
	if err := c.obtain(ctx, e, plan.String()+"Objects that are changed or removed are set aside, and locked versions stay there while their locks last"); err != nil {
		return err
	}
	for i := range links {
		if _, err := e.Filer.Sites(ctx, wire.SiteOrder{Do: wire.SiteAccept, Site: links[i].Site, Bucket: links[i].Bucket, Offer: links[i].Offer.ID}); err != nil {
			return err
		}
	}
	return c.print(e, wire.SiteResult{Done: true, Count: int64(len(links))}, func(w io.Writer) {
		fmt.Fprintf(w, "Accepted %s. site.status shows when the sites are equal again.\n", count(len(links), "offer"))
	})
}
