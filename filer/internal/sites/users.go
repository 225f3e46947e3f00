package sites

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weed/filer/objects"
	"weed/internal/task/pause"
	"weed/internal/text/plaintext"
	"weed/internal/wire"
)

// Users are the users, groups, policies and keys of a site. *keyring.Ring has these methods.
type Users interface {
	Share(ctx context.Context) ([]wire.S3Key, error)
	Follow(ctx context.Context, site string, shared []wire.S3Key, yields, dryRun bool) (wire.SiteOffer, error)
	Adopt(ctx context.Context, site string) error
	Confine(mirrors func(site, bucket string) bool)
}

// idUsers are Users that also share ids, which a site with release 0.4.0 would misread. *keyring.Ring has this method, too.
type idUsers interface {
	ForOlderSite(shared []wire.S3Key) (kept []wire.S3Key, withheld []string)
}

const (
	usersEvery = 2 * time.Second
	// All users are sent again after so long. That repairs what has failed at the mirror.
	usersAgain = time.Minute
)

// usersState is the link of the users. They are sent all at once, with a term, an epoch and one lane, as a bucket is.
type usersState struct {
	Follows bool        `json:"follows,omitempty"` // their home is the other site
	Adopted bool        `json:"adopted,omitempty"` // this site has taken their home over
	Yields  bool        `json:"yields,omitempty"`  // it has lost their home, so the next message replaces its own users
	Epoch   uint64      `json:"epoch,omitempty"`
	Term    string      `json:"term,omitempty"`
	Life    string      `json:"life,omitempty"`
	Lane    lane        `json:"lane,omitzero"`
	Sent    objects.Sum `json:"sent,omitzero"` // the digest of what the mirror has confirmed; with Yields, of what may be replaced unasked

	// Followed is the term and the lane in which this site got the users, before it took their home over.
	Followed stored[lane] `json:"followed,omitzero"`

	Again    bool      `json:"again,omitempty"` // site.verify -fix wants all users sent again
	Handover *handover `json:"handover,omitempty"`

	Offer   *offer `json:"offer,omitempty"`
	Problem string `json:"problem,omitempty"`
	Locked  string `json:"locked,omitempty"` // see wire.Site
}

// isUsersHome stays true if a restore has ended MirrorsAll: the mirror still has the users, so the status has to say that no revocation reaches it.
func (p *site) isUsersHome() bool {
	return !p.Users.Follows && (p.MirrorsAll || p.Users.Adopted || p.Users.Term != "")
}

func (u *usersState) describe(p *site, shown *wire.Site) {
	problem := u.Problem
	switch {
	case u.Follows:
		if shown.Users, shown.Locked = string(objects.Mirror), u.Locked; u.Offer != nil {
			shown.Offer, problem = &u.Offer.SiteOffer, "site.accept -all shows what their home would change here"
		}
	case p.isUsersHome():
		shown.Users = string(objects.Home)
	default:
		return
	}
	if problem != "" && shown.Problem == "" {
		shown.Problem = "users: " + problem
	}
}

// usersOf shows the links of users in the metrics, under a name that no bucket has.
func usersOf(sites []wire.Site) (links []wire.BucketLink) {
	for i := range sites {
		if s := &sites[i]; s.Users != "" {
			links = append(links, wire.BucketLink{Bucket: usersName, Site: s.Name, Role: s.Users, Problem: s.Problem})
		}
	}
	return links
}

type knownMirror struct {
	site  string
	until time.Time
}

// IsMirror reports whether a bucket is a mirror of another site. A yes holds for a second.
func (s *Service) IsMirror(site, name string) bool {
	if known, found := s.mirrors.Load(name); found && known.(knownMirror).site == site && time.Now().Before(known.(knownMirror).until) {
		return true
	}
	s.mirrors.Delete(name)
	ctx, cancel := context.WithTimeout(context.Background(), lookTime)
	defer cancel()
	b, err := s.bucket(name)
	if err != nil || name == "" {
		return false
	}
	in, err := b.read(ctx)
	if err != nil || in.Site.Role != objects.Mirror || in.Site.Peer != site {
		return false
	}
	s.mirrors.Store(strings.Clone(name), knownMirror{site, time.Now().Add(time.Second)})
	return true
}

// changeUsers replaces the state of the users, if the link is still as p has it. Errors: objects.ErrStale.
func (s *Service) changeUsers(ctx context.Context, p *site, change func(*site)) error {
	return s.changeSite(ctx, p.Name, func(_ *registry, now *site) error {
		if was, is := &p.Users, &now.Users; was.Term != is.Term || was.Lane != is.Lane || was.Epoch != is.Epoch || p.isUsersHome() != now.isUsersHome() {
			return objects.ErrStale
		}
		change(now)
		return nil
	})
}

// stepUsers is changeUsers that also changes p.
func (s *Service) stepUsers(ctx context.Context, p *site, change func(*site)) error {
	err := s.changeUsers(ctx, p, change)
	if err == nil {
		change(p)
	}
	return err
}

// shareUsers sends the users to the site that mirrors everything, until ctx ends.
func (s *Service) shareUsers(ctx context.Context) {
	sentAt := map[string]time.Time{}
	for s.Users != nil && pause.For(ctx, usersEvery) {
		r, _, err := s.registry(ctx)
		for i := 0; err == nil && i < len(r.Sites); i++ {
			p := &r.Sites[i]
			if !p.isUsersHome() {
				continue
			}
			again := time.Since(sentAt[p.Name]) > usersAgain || p.Users.Again
			problem := s.sendUsers(ctx, r, p, again)
			if again && problem == nil {
				sentAt[p.Name] = time.Now()
			}
			if text := textOf(problem); text != p.Users.Problem && ctx.Err() == nil && !errors.Is(problem, objects.ErrStale) {
				_ = s.changeUsers(ctx, p, func(p *site) { p.Users.Problem = text }) // the next round tries again
			}
		}
	}
}

func (s *Service) sendUsers(ctx context.Context, r *registry, p *site, again bool) error {
	to := s.peerOf(r, p.Name)
	a, err := s.ask(ctx, to, &call{Op: opUsers, Site: objects.Site{Term: p.Users.Term}, KnowsHandover: true}, nil)
	if err != nil {
		return err
	}
	err = s.updateUsers(ctx, r, p, a, again)
	if a.Site.Token == "" || errors.Is(err, objects.ErrStale) {
		return err
	}
	return cmp.Or(err, s.answerHandover(ctx, to, p.Name, a.Site.Token, err))
}

// digestOfUsers leaves out the records of deletions, so it stays the same when either site is upgraded. A new id comes with a new record.
func digestOfUsers(shared []wire.S3Key) objects.Sum {
	text, _ := json.Marshal(slices.DeleteFunc(slices.Clone(shared), func(k wire.S3Key) bool { return wire.IsRetired(k.AccessKey) })) // its fields always encode
	digest := sha256.Sum256(text)
	return objects.Sum(digest[:])
}

// hasChangedSinceYielding reports whether an old home has changed its users after it gave their home up. The new home may send its users days later.
func (s *Service) hasChangedSinceYielding(ctx context.Context, own *usersState) (bool, error) {
	if !own.Yields || own.Sent == (objects.Sum{}) {
		return false, nil
	}
	shared, err := s.Users.Share(ctx)
	return err == nil && digestOfUsers(shared) != own.Sent, err
}

// updateUsers takes the next step for a mirror whose state is a.
func (s *Service) updateUsers(ctx context.Context, r *registry, p *site, a *answer, again bool) error {
	shared, err := s.Users.Share(ctx)
	if err != nil {
		return err
	}
	sum, own, theirs := digestOfUsers(shared), p.Users, a.Site
	restored := own.Term != "" && own.Life != r.life
	switch {
	case theirs.Role.IsHome() && theirs.Epoch > own.Epoch && checkIDs(theirs.Term) == nil:
		next := usersState{Follows: true, Yields: true, Epoch: theirs.Epoch, Term: theirs.Term, Life: r.life, Sent: sum}
		lost := a.KnowsLanes && !a.Lanes.fits(&lanes{own.Lane}, &lanes{own.Lane})
		if sum != own.Sent || restored || lost { // there are changes that the new home has never had, so the administrator has to see what goes
			next.Term = newID()
		}
		return s.stepUsers(ctx, p, func(p *site) {
			if p.MirrorsAll { // this site's administrator has linked everything, so everything may come back
				p.Accepts = []string{everything}
			}
			p.Users, p.MirrorsAll = next, false
		})
	case theirs.Role.IsHome():
		return fmt.Errorf("both this site and %s act as the home of the users, as after a forced promotion. Let the old home reach the new home, "+
			"and it becomes the mirror by itself: check the endpoints with site.status at both sites", p.Name)
	case !p.MirrorsAll || p.Life != r.life:
		return fmt.Errorf("no change of them, also no revocation, is sent to %s until site.mirror -all -to=%[1]s", p.Name)
	}
	var incomplete error
	if users, ok := s.Users.(idUsers); ok && !a.KnowsIDs {
		var withheld []string
		if shared, withheld = users.ForOlderSite(shared); len(withheld) > 0 {
			incomplete = fmt.Errorf("upgrade %s, which would give these users and keys wrong rights, and so does not get them: %s", p.Name, strings.Join(withheld, ", "))
		}
	}
	follows := theirs.Term == own.Term && !a.Restored && a.Lanes.fits(&lanes{own.Lane}, &lanes{own.Lane})
	if own.Term == "" || restored || !follows && (theirs.Term == own.Term || own.Lane.Ended > 0) {
		term := newID()
		if err := s.stepUsers(ctx, p, func(p *site) { p.Users = usersState{Adopted: own.Adopted, Epoch: own.Epoch, Term: term, Life: r.life} }); err != nil {
			return err
		}
	} else if follows && sum == own.Sent && !again {
		return incomplete
	}
	if err := s.stepUsers(ctx, p, func(p *site) { p.Users.Lane.Begun++ }); err != nil {
		return err
	}
	own = p.Users
	c := &call{Op: opUsers, List: true, Users: shared, Site: objects.Site{Term: own.Term, Epoch: own.Epoch}, Lanes: lanes{own.Lane}}
	if _, err := s.ask(ctx, s.peerOf(r, p.Name), c, nil); err != nil {
		return err
	}
	return cmp.Or(s.stepUsers(ctx, p, func(p *site) { p.Users.Lane.Ended, p.Users.Sent, p.Users.Again = own.Lane.Begun, sum, false }), incomplete)
}

func (s *Service) serveUsers(ctx context.Context, r *registry, from *site, c *call) (a answer, _ error) {
	own := from.Users
	restored := own.Term != "" && own.Life != r.life || own.Term == "" && from.Life != r.life
	switch {
	case from.isUsersHome() && !c.List:
		a = answer{Site: objects.Site{Role: objects.Home, Epoch: own.Epoch, Term: own.Term}, KnowsLanes: own.Followed.Term != ""}
		if own.Followed.Term == c.Site.Term {
			a.Lanes[0] = own.Followed.Value
		}
		return a, nil
	case from.isUsersHome():
		return a, objects.ErrStale
	case !from.accepts(everything):
		return a, errors.New("the key of this link is only for named buckets, and not for users")
	case s.Users == nil:
		return a, errors.New("this gateway keeps no users")
	case !c.List:
		token, err := s.pollHandover(ctx, from, c)
		return answer{Site: objects.Site{Role: objects.Mirror, Term: own.Term, Token: token}, Restored: restored, Lanes: lanes{own.Lane},
			KnowsIDs: true, ComparesUsers: true}, err
	}
	if err := checkIDs(c.Site.Term); err != nil {
		return a, err
	}
	changed, err := s.hasChangedSinceYielding(ctx, &own)
	if err != nil {
		return a, err
	}
	if changed || restored || own.Term != "" && own.Term != c.Site.Term {
		return a, s.offerUsers(ctx, from, c)
	}
	sent := c.Lanes[0]
	if err := admit(own.Lane, sent); err != nil {
		return a, err
	}
	err = s.stepUsers(ctx, from, func(p *site) {
		u := &p.Users
		u.Sent = objects.Sum{} // a message that fails halfway changes the users too, and is repeated
		u.Follows, u.Term, u.Epoch, u.Life, u.Lane.Begun = true, c.Site.Term, c.Site.Epoch, r.life, sent.Begun
	})
	if err != nil {
		return a, err
	}
	done, err := s.Users.Follow(ctx, from.Name, c.Users, own.Yields, false)
	if err != nil {
		return a, err
	}
	problem := ""
	if done.Skipped > 0 {
		problem = plaintext.Shorten(fmt.Sprintf("%d records are not mirrored, because this site has their names: %s", done.Skipped, examplesOf(&done, "skips ")), maxProblemBytes)
	}
	return a, s.stepUsers(ctx, from, func(p *site) {
		p.Users.Lane.Ended, p.Users.Yields, p.Users.Offer, p.Users.Problem = sent.Begun, false, nil, problem
		if p.Users.Locked = ""; done.Locked > 0 {
			p.Users.Locked = plaintext.Shorten(fmt.Sprintf("%d, among them %s", done.Locked, examplesOf(&done, "keeps disabled ")), maxProblemBytes)
		}
	})
}

func examplesOf(done *wire.SiteOffer, verb string) string {
	var names []string
	for _, example := range done.Examples {
		if name, found := strings.CutPrefix(example, verb); found {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

func (s *Service) offerUsers(ctx context.Context, from *site, c *call) error {
	would, err := s.Users.Follow(ctx, from.Name, c.Users, from.Users.Yields, true)
	if err != nil {
		return err
	}
	for i := range would.Examples {
		would.Examples[i] = shortKey(would.Examples[i])
	}
	would.ID, would.At = c.Site.Term, s.Now()
	if err := s.changeUsers(ctx, from, func(p *site) { p.Users.Follows, p.Users.Offer = true, &offer{SiteOffer: would, Epoch: c.Site.Epoch} }); err != nil {
		return err
	}
	return errors.New("nothing is taken until its administrator runs site.accept -all")
}

func (a *admin) acceptUsers(ctx context.Context) error {
	return a.changeSite(ctx, a.Site, func(r *registry, p *site) error {
		o := p.Users.Offer
		if o == nil || o.ID != a.Offer {
			return errors.New("the offer has changed: run site.accept again")
		}
		p.Users = usersState{Follows: true, Yields: p.Users.Yields, Epoch: o.Epoch, Term: o.ID, Life: r.life}
		return nil
	})
}

// promoteUsers makes the mirrored users local. They are not sent back unasked: that would hand this site's own administrators to the other site.
func (a *admin) promoteUsers(ctx context.Context) error {
	adopts := false
	err := a.changeSite(ctx, a.Site, func(r *registry, p *site) error {
		if p.Users.Follows {
			p.Users = usersState{Adopted: true, Epoch: p.Users.Epoch + 1, Term: newID(), Life: r.life, Followed: stored[lane]{p.Users.Term, p.Users.Lane}}
		}
		adopts = p.Users.Adopted
		return nil
	})
	if err != nil || !adopts || a.Users == nil {
		return err
	}
	a.say("The mirrored users have their full rights here now. site.mirror -all -to=%s mirrors users and new buckets back.", a.Site)
	return a.Users.Adopt(ctx, a.Site)
}

// dropStrandedUsers is dropUsers if the key of the link is no longer for everything, so that no revocation would arrive.
func (a *admin) dropStrandedUsers(ctx context.Context) error {
	r, _, err := a.registry(ctx)
	if err != nil {
		return err
	}
	p, err := r.find(a.Site)
	if err != nil || !p.Users.Follows || p.accepts(everything) {
		return err
	}
	a.say("The key of this link is no longer for users, so the users of %s are deleted here.", a.Site)
	return a.dropUsers(ctx)
}

// dropUsers ends the link of the users, and deletes those that are mirrored from the site. Nobody could revoke them any more.
func (a *admin) dropUsers(ctx context.Context) error {
	err := a.changeSite(ctx, a.Site, func(_ *registry, p *site) error { p.Users = usersState{}; return nil })
	if err == nil && a.Users != nil {
		_, err = a.Users.Follow(ctx, a.Site, nil, false, false)
	}
	return err
}
