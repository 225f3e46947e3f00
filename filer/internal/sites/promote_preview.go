package sites

import (
	"context"
	"fmt"

	"weed/filer/objects"
)

// previewPromotion names all that will behave differently here than it does at the home. It changes nothing.
func (a *admin) previewPromotion(ctx context.Context) error {
	list, err := a.linked(ctx)
	if err != nil {
		return err
	}
	homes := map[string]bool{}
	if a.All {
		homes[a.Site] = true
	}
	for i := range list {
		if in := &list[i]; in.Site.Role == objects.Mirror {
			if homes[in.Site.Peer] = true; err == nil {
				err = a.previewBucket(ctx, in)
			}
		}
	}
	for i := range a.r.Sites {
		if p := &a.r.Sites[i]; homes[p.Name] {
			a.previewSite(p)
		}
	}
	return err
}

func (a *admin) previewBucket(ctx context.Context, in *objects.Bucket) error {
	b, _ := a.bucket(in.Name) // Do has seen that the store has buckets
	n, err := b.notes(ctx, in.Site.Term)
	if err != nil {
		return err
	}
	if problem := n.unreadable(); problem != "" {
		a.say("%s: %s.", in.Name, problem)
	}
	if in.Lifecycle != "" {
		a.say("%s: its lifecycle rules begin to delete here.", in.Name)
	}
	missing, refused, err := b.all.Events().UnservedTargets(ctx, in)
	if len(missing) > 0 {
		a.say("%s: this site lacks the targets %s, so their events are lost until s3.target.set adds them.", in.Name, listed(missing))
	}
	if len(refused) > 0 {
		a.say("%s: its rules for the targets %s are removed, because those targets are for other buckets here.", in.Name, listed(refused))
	}
	return err
}

func (a *admin) previewSite(p *site) {
	u := &p.Users
	switch {
	case !u.Follows && !p.isUsersHome():
		a.say("The users of %s are not mirrored. Clients need keys of this site.", p.Name)
	case !u.Follows:
	case a.All:
		a.previewUsers(p)
	case u.Yields:
		a.say("%s has not sent its users since it became their home. Users and keys that it has revoked meanwhile work here.", p.Name)
	default:
		a.say("The mirrored users of %s have no rights in a promoted bucket. site.promote -all takes them along.", p.Name)
	}
	if p.Endpoint == "" {
		a.say("This site can't reach %s, so nothing is mirrored back until site.set -endpoint=URL %[1]s.", p.Name)
	}
	a.say("Unfinished uploads, and files outside buckets, stay at %s.", p.Name)
}

func (a *admin) previewUsers(p *site) {
	u := &p.Users
	if a.Force { // a planned promotion refuses instead
		lacks := "Buckets and changes of users that have not arrived are missing"
		if u.Yields || u.Offer != nil {
			lacks = fmt.Sprintf("The users here are not those of %s: users and keys that it has revoked work again, and its new users and buckets may be missing", p.Name)
		}
		a.say("%s.", lacks)
	}
	if u.Problem != "" {
		a.say("Of the users, %s. The local ones stay as they are.", u.Problem)
	}
	if u.Locked != "" {
		a.say("Users and keys that were revoked here stay disabled: %s.", u.Locked)
	}
	a.say("root, anonymous, identity providers and the keys of a gateway's configuration are those of this site.")
	a.say("Later changes of users, and new buckets, reach %s only after site.mirror -all -to=%[1]s.", p.Name)
}
