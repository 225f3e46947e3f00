package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"weed/internal/wire"
)

type siteStatus struct {
	noArgs
	output
}

func (c *siteStatus) Run(ctx context.Context, e *Env) error {
	now, err := e.Filer.Sites(ctx, wire.SiteOrder{Do: wire.SiteStatus})
	if err != nil {
		return err
	}
	return c.print(e, now, func(w io.Writer) {
		if len(now.Sites)+len(now.Buckets) == 0 {
			fmt.Fprintln(w, "There is no other site. site.add adds one.")
			return
		}
		sites := newTable("SITE", "ENDPOINT", "MAY MIRROR HERE", "GETS ALL BUCKETS", "USERS HERE", ">MB/S")
		for i := range now.Sites {
			s, all, rate := &now.Sites[i], "", ""
			if s.MirrorsAll {
				all = "yes"
			}
			if s.Rate > 0 {
				rate = fmt.Sprint(s.Rate >> 20)
			}
			sites.add(s.Name, s.Endpoint, someOf(s.Accepts), all, s.Users, rate)
		}
		sites.write(w)
		links := newTable("BUCKET", "HERE", "OTHER SITE", "STATE", ">LAG", ">KEYS", ">BYTES", ">SET ASIDE", "VERIFIED")
		for i := range now.Buckets {
			l, verified := &now.Buckets[i], ""
			if l.Proof != nil && l.Proof.IsEqual() {
				verified = siteTime(l.Proof.AsOf)
			}
			links.add(l.Bucket, l.Role, l.Site, l.State(), (time.Duration(l.LagSeconds) * time.Second).String(), l.LagKeys, l.LagBytes, size(uint64(l.AsideBytes)), verified)
		}
		if len(now.Buckets) > 0 {
			fmt.Fprintln(w)
			links.write(w)
		}
		notes := now.Troubles()
		if now.AsideBytes > 0 {
			fmt.Fprintf(w, "Set aside at this site: %s. The limit is %s, and follows the free space.\n", size(uint64(now.AsideBytes)), size(uint64(now.AsideLimit)))
		}
		for i := range now.Sites {
			if s := &now.Sites[i]; s.Locked != "" {
				notes = append(notes, fmt.Sprintf("%s: users and keys that were revoked here stay disabled: %s. user.disable -undo and s3.key.disable -undo end that.", s.Name, s.Locked))
			}
		}
		writeNotes(w, notes)
	})
}

// mirrored returns the links of the buckets whose home is here, for a note about a deletion. The deletion must also work for
// a key that may not see links, and for an older server, so a failure only leaves the note out.
func (e *Env) mirrored(ctx context.Context) []wire.BucketLink {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	own := e.Filer
	if e.shell.findFiler != nil {
		own, _ = e.shell.findFiler(ctx)
	}
	if own == nil {
		return nil
	}
	now, _ := own.Sites(ctx, wire.SiteOrder{Do: wire.SiteStatus})
	return slices.DeleteFunc(now.Buckets, func(l wire.BucketLink) bool { return l.Role == "mirror" })
}

type siteVerify struct {
	output
	order wire.SiteOrder
}

func (c *siteVerify) Flags(f *Flags) {
	c.output.Flags(f)
	f.String(&c.order.Bucket, "bucket", "bucket", "Only this bucket.", nil)
	f.Switch(&c.order.Deep, "deep", "Read the contents at both sites, too.")
	f.Switch(&c.order.Fix, "fix", "Send the keys that differ again.")
}

func (c *siteVerify) Check(args []string) (err error) {
	if c.order.Do = wire.SiteVerify; len(args) > 0 {
		c.order.Site, err = oneArg(args, "a site is")
	}
	return err
}

func (c *siteVerify) Run(ctx context.Context, e *Env) error {
	done, err := e.Filer.Sites(ctx, c.order)
	if err != nil {
		return err
	}
	err = c.print(e, done, func(w io.Writer) {
		for i := range done.Proofs {
			c.write(w, &done.Proofs[i])
		}
		writeNotes(w, done.Notes)
	})
	for i := range done.Proofs {
		if !done.Proofs[i].IsEqual() {
			return errors.New("not all buckets are shown to be equal")
		}
	}
	if len(done.Proofs) == 0 {
		return errors.New("no bucket whose home is here is mirrored there")
	}
	return err
}

func (c *siteVerify) write(w io.Writer, p *wire.SiteProof) {
	switch {
	case p.Failure != "":
		fmt.Fprintf(w, "%s: not compared: %s\n", p.Bucket, forTerminal(p.Failure))
	case p.IsEqual():
		fmt.Fprintf(w, "%s: equal as of %s (%s, %d on their way)\n", p.Bucket, siteTime(p.AsOf), count(int(p.Keys), "key"), p.Waiting)
	case p.Settings:
		fmt.Fprintf(w, "%s: the settings differ: site.status says why\n", p.Bucket)
	}
	if p.Differing == 0 {
		return
	}
	advice := "-fix sends them again"
	if c.order.Fix {
		advice = "They are marked to be sent again"
	}
	fmt.Fprintf(w, "%s: different in %s. %s:\n", p.Bucket, count(int(p.Differing), "key"), advice)
	for _, key := range p.Named {
		fmt.Fprintf(w, "  %s\n", forTerminal(key))
	}
	if more := p.Differing - int64(len(p.Named)); more > 0 {
		fmt.Fprintf(w, "  and %d more\n", more)
	}
}
