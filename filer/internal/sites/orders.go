package sites

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"weed/filer/objects"
	"weed/internal/security/endpoint"
	"weed/internal/security/secret"
	"weed/internal/wire"
)

var validName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._-]{0,31}$`)

// admin carries out one order of an administrator.
type admin struct {
	*Service
	*wire.SiteOrder
	r      *registry
	result wire.SiteResult
}

// Do carries out an order. The caller has checked that it comes from an administrator.
func (s *Service) Do(ctx context.Context, o *wire.SiteOrder) (wire.SiteResult, error) {
	do := map[string]func(*admin, context.Context) error{
		wire.SiteStatus: (*admin).status, wire.SiteKey: (*admin).issue, wire.SiteAdd: (*admin).add, wire.SiteSet: (*admin).set,
		wire.SiteRemove: (*admin).remove, wire.SiteMirror: (*admin).mirror, wire.SiteUnlink: (*admin).unlink, wire.SitePromote: (*admin).promote,
		wire.SiteDemote: (*admin).demote, wire.SiteAccept: (*admin).accept, wire.SiteVerify: (*admin).verify, wire.SiteAside: (*admin).listAside,
		wire.SiteRestore: (*admin).restore, wire.SiteDiscard: (*admin).discardAside, wire.SiteKeep: (*admin).keep,
		wire.SitePreviewRestore: (*admin).restore, wire.SitePreviewPromotion: (*admin).previewPromotion, wire.SiteAcknowledge: (*admin).acknowledge,
	}[o.Do]
	if do == nil {
		return wire.SiteResult{}, fmt.Errorf("this server does not know the order %.20q: upgrade it", o.Do)
	}
	all, err := s.Buckets()
	if err == nil && o.Do != wire.SiteStatus {
		if err = objects.CanLink(ctx, all); err != nil {
			err = fmt.Errorf("this site can't have homes and mirrors: %w", err)
		}
	}
	a := &admin{Service: s, SiteOrder: o}
	if err == nil {
		a.r, _, err = s.registry(ctx)
	}
	if err == nil {
		err = do(a, ctx)
	}
	if err == nil && o.Accepts != nil {
		err = a.dropStrandedUsers(ctx)
	}
	return a.result, err
}

func (a *admin) say(format string, args ...any) {
	a.result.Notes = append(a.result.Notes, fmt.Sprintf(format, args...))
}

// configure gives a site the settings that the order names. Any order about a site confirms it after a restore.
func (a *admin) configure(r *registry, p *site) error {
	if a.Endpoint != "" {
		if err := endpoint.Check(a.Endpoint, a.PlainHTTP); err != nil {
			return err
		}
	}
	if _, err := endpoint.Roots(a.CA); err != nil {
		return err
	}
	for _, name := range a.Accepts {
		if err := a.CheckName(name); err != nil && name != everything {
			return err
		}
	}
	if p.Endpoint, p.CA = cmp.Or(a.Endpoint, p.Endpoint), cmp.Or(a.CA, p.CA); a.Accepts != nil {
		p.Accepts = a.Accepts
	}
	if a.Rate != nil {
		p.Rate = max(*a.Rate, 0)
	}
	if p.Life != r.life { // a trial restore must not start mirroring its new buckets
		p.Life, p.MirrorsAll = r.life, false
	}
	return nil
}

// withKey returns the site of the order with a new key, and adds it to the registry if it is new.
func (a *admin) withKey(r *registry, key *secret.Secret, issued bool) (*site, error) {
	if !validName.MatchString(a.Site) {
		return nil, fmt.Errorf("%.70q is no name for a site: use up to 32 letters, digits and ._-", a.Site)
	}
	if slices.ContainsFunc(r.Sites, func(p site) bool { return p.KeyID == key.ID() && (p.Name != a.Site || p.Issued) }) {
		return nil, errors.New("this key was issued here, or belongs to another link: run site.key at the other site")
	}
	if _, err := r.find(a.Site); err != nil {
		r.Sites = append(r.Sites, site{Name: a.Site})
	}
	p, _ := r.find(a.Site)
	p.Issued = issued
	return p, cmp.Or(a.configure(r, p), p.setKey(a.Secret(), key))
}

func (a *admin) issue(ctx context.Context) error {
	key := secret.New()
	err := a.changeRegistry(ctx, func(r *registry) error {
		p, err := a.withKey(r, key, true)
		if err == nil && p.Endpoint == "" {
			a.result.Notes = []string{fmt.Sprintf("After a promotion, the mirror has to reach %s: set that there with site.set -endpoint=URL %[1]s", a.Site)}
		}
		return err
	})
	if err == nil {
		a.result.Key = key.Text()
	}
	return err
}

func (a *admin) add(ctx context.Context) error {
	key, err := secret.Parse(a.Key)
	if err != nil {
		return errors.New("this is not the key of a link: site.key at the other site issues one")
	}
	if _, err := a.withKey(a.r, key, false); err != nil { // a trial, which is not stored
		return err
	}
	if _, err := a.ask(ctx, a.peerOf(a.r, a.Site), &call{Op: opHello}, nil); err != nil {
		return err
	}
	return a.changeRegistry(ctx, func(r *registry) error {
		_, err := a.withKey(r, key, false)
		return err
	})
}

func (a *admin) set(ctx context.Context) error { return a.changeSite(ctx, a.Site, a.configure) }

func (a *admin) remove(ctx context.Context) error {
	list, err := a.linked(ctx)
	if err == nil && len(list) > 0 {
		err = fmt.Errorf("the bucket %s is linked with %s: run site.unlink first. site.key refuses the old key at once", list[0].Name, a.Site)
	}
	if err == nil {
		err = a.dropUsers(ctx)
	}
	if err != nil {
		return err
	}
	return a.changeSite(ctx, a.Site, func(r *registry, _ *site) error {
		r.Sites = slices.DeleteFunc(r.Sites, func(p site) bool { return p.Name == a.Site })
		return nil
	})
}

// linked returns the homes and mirrors that the order is about: its bucket, or those of its site, or all.
func (a *admin) linked(ctx context.Context) ([]objects.Bucket, error) {
	list, err := a.allBuckets(ctx)
	list = slices.DeleteFunc(list, func(in objects.Bucket) bool {
		return !in.Site.IsLinked() || a.Bucket != "" && in.Name != a.Bucket || a.Site != "" && in.Site.Peer != a.Site
	})
	if err == nil && a.Bucket != "" && len(list) == 0 {
		err = fmt.Errorf("%.70q is no home and no mirror: site.status lists them", a.Bucket)
	}
	if err == nil && a.Site != "" && len(list) == 0 {
		_, err = a.r.find(a.Site)
	}
	return list, err
}

// link makes a bucket a home. Without asked it leaves a bucket that has ever had a link.
func (s *Service) link(ctx context.Context, r *registry, to *site, name string, asked bool) error {
	b, err := s.bucket(name)
	if err != nil {
		return err
	}
	term := newID()
	err = b.SetSite(ctx, func(in *objects.Bucket) (objects.Site, error) {
		own := in.Site
		switch {
		case own.Role != "" && !asked:
			return own, nil
		case own.Role == objects.Mirror:
			return own, fmt.Errorf("%s is a mirror: its home is the site %s", name, own.Peer)
		case own.IsLinked() && own.Peer != to.Name:
			return own, fmt.Errorf("%s is mirrored to %s, and a bucket has one mirror: run site.unlink first", name, own.Peer)
		case own.IsLinked() && own.Life != r.life: // an existing mirror still has to agree, because the term is new
			own.Life, own.Term = r.life, term
			return own, nil
		case own.IsLinked():
			return own, nil
		}
		return objects.Site{Role: objects.Home, Peer: to.Name, Pair: newID(), Epoch: 1, Term: term, Life: r.life}, in.Pending()
	})
	if err == nil { // the lag counts from now on, also if no sender starts. This fails if the bucket has kept its term
		_ = save(ctx, b, term, noteProgress, progress{Began: s.Now()})
	}
	return err
}

func (a *admin) mirror(ctx context.Context) error {
	to, err := a.r.find(a.Site)
	if err != nil {
		return err
	}
	if !a.All {
		b, _ := a.bucket(a.Bucket) // Do has seen that the store has buckets
		if _, err := b.read(ctx); err != nil {
			return err
		}
		if _, err := a.ask(ctx, a.peerOf(a.r, a.Site), &call{Op: opLook, Bucket: a.Bucket}, nil); err != nil {
			return err
		}
		return a.link(ctx, a.r, to, a.Bucket, true)
	}
	if _, err := a.ask(ctx, a.peerOf(a.r, a.Site), &call{Op: opHello, List: true}, nil); err != nil {
		return err
	}
	err = a.changeSite(ctx, a.Site, func(r *registry, p *site) error {
		if i := slices.IndexFunc(r.Sites, func(other site) bool { return other.MirrorsAll && other.Name != p.Name }); i >= 0 {
			return fmt.Errorf("all buckets are mirrored to %s, and a bucket has one mirror", r.Sites[i].Name)
		}
		if p.Users.Follows {
			return fmt.Errorf("the home of the users is %s: run site.promote -all first, or mirror single buckets", p.Name)
		}
		p.MirrorsAll, p.Life = true, r.life
		return nil
	})
	if err != nil {
		return err
	}
	list, err := a.allBuckets(ctx)
	for i := range list {
		if in := &list[i]; in.Pending() == nil && (!in.Site.IsLinked() || in.Site.Role.IsHome() && in.Site.Peer == a.Site) {
			err = errors.Join(err, a.link(ctx, a.r, to, in.Name, true))
		}
	}
	return err
}

func (a *admin) unlink(ctx context.Context) error {
	list, err := a.linked(ctx)
	if err == nil && a.All {
		err = a.changeSite(ctx, a.Site, func(_ *registry, p *site) error {
			p.MirrorsAll, p.Accepts = false, slices.DeleteFunc(p.Accepts, func(name string) bool { return name == everything })
			return nil
		})
		err = cmp.Or(err, a.dropUsers(ctx))
	}
	for i := 0; i < len(list) && err == nil; i++ {
		b, _ := a.bucket(list[i].Name)
		var was objects.Site
		err = b.SetSite(ctx, func(in *objects.Bucket) (objects.Site, error) {
			was = in.Site
			return objects.Site{Role: objects.Unlinked, Peer: was.Peer, Epoch: was.Epoch, Term: newID()}, nil
		})
		if a.result.Count++; err != nil || !was.Role.IsHome() || was.Life != a.r.life { // a trial restore must not end the real link
			continue
		}
		if _, err := a.ask(ctx, a.peerOf(a.r, was.Peer), &call{Op: opEnd, Bucket: b.name, Site: was}, nil); err != nil && !errors.Is(err, objects.ErrStale) {
			a.say("The mirror of %s was not told, so a message that is on its way may still arrive: %v", b.name, err)
		}
	}
	return err
}

func (a *admin) verify(ctx context.Context) error {
	list, err := a.linked(ctx)
	for i := range list {
		if in := &list[i]; in.Site.Role == objects.Mirror {
			a.say("%s is a mirror here: run site.verify at its home, the site %s.", in.Name, in.Site.Peer)
		} else {
			b, _ := a.bucket(in.Name)
			a.result.Proofs = append(a.result.Proofs, b.verify(ctx, a.peerOf(a.r, in.Site.Peer), a.Deep, a.Fix))
		}
	}
	for i := 0; i < len(a.r.Sites) && a.Bucket == "" && a.Users != nil; i++ {
		if p := &a.r.Sites[i]; p.isUsersHome() && (a.Site == "" || a.Site == p.Name) {
			a.verifyUsers(ctx, p)
		}
	}
	return err
}
