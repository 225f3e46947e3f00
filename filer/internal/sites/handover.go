package sites

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weed/filer/objects"
	"weed/internal/task/pause"
	"weed/internal/text/plaintext"
)

// A planned promotion of everything first asks the home of the users what would stay behind. The question waits in the site's record
// for the home's next call, so the mirror needs no way to reach the home.

// handoverRounds is how often a promotion asks while only buckets are missing. A new bucket takes a few seconds to arrive.
const handoverRounds = 4

// handover is that question, with its answer.
type handover struct {
	Token string `json:"token"`
	// Polls counts the calls of a home with release 0.4.0, which does not answer. Between two calls it has sent its users.
	Polls    int    `json:"polls,omitempty"`
	Answered bool   `json:"answered,omitempty"`
	Problem  string `json:"problem,omitempty"` // why the home has not sent its users
	Missing  string `json:"missing,omitempty"` // buckets of the home that have no mirror here yet
	Staying  string `json:"staying,omitempty"` // buckets that the home's administrator has left out
}

// inventory is the answer of a home.
type inventory struct {
	Problem          string
	Buckets, Staying []string
}

// pollHandover returns the token of an open question, for a home that can answer it.
func (s *Service) pollHandover(ctx context.Context, from *site, c *call) (string, error) {
	h := from.Users.Handover
	if h == nil || h.Answered || hasLapsed(h.Token, s.Now()) {
		return "", nil
	}
	if c.KnowsHandover {
		return h.Token, nil
	}
	return "", s.changeHandover(ctx, from.Name, h.Token, func(h *handover) { h.Polls++; h.Answered = h.Polls > 1 })
}

func (s *Service) changeHandover(ctx context.Context, name, token string, change func(*handover)) error {
	return s.changeSite(ctx, name, func(_ *registry, p *site) error {
		if h := p.Users.Handover; h != nil && h.Token == token {
			change(h)
		}
		return nil
	})
}

// answerHandover follows an attempt to send the users, whose outcome is problem.
func (s *Service) answerHandover(ctx context.Context, to peer, name, token string, problem error) error {
	list, err := s.allBuckets(ctx)
	if err != nil {
		return err
	}
	own := &inventory{Problem: textOf(problem)}
	for i := range list {
		switch in := &list[i]; {
		case in.Site.Role == "" || in.Site.IsLinked() && in.Site.Peer == name:
			own.Buckets = append(own.Buckets, in.Name)
		case len(own.Staying) < namedKeys:
			own.Staying = append(own.Staying, in.Name)
		}
	}
	_, err = s.ask(ctx, to, &call{Op: opHandover, Site: objects.Site{Token: token}, Inventory: own}, nil)
	return err
}

func (s *Service) noteHandover(ctx context.Context, from *site, c *call) error {
	if h := from.Users.Handover; h == nil || h.Token != c.Site.Token || c.Inventory == nil {
		return objects.ErrStale
	}
	list, err := s.allBuckets(ctx)
	if err != nil {
		return err
	}
	linked := map[string]bool{}
	for i := range list {
		linked[list[i].Name] = list[i].Site.IsLinked() && list[i].Site.Peer == from.Name
	}
	missing := slices.DeleteFunc(c.Inventory.Buckets, func(name string) bool { return linked[name] })
	return s.changeHandover(ctx, from.Name, c.Site.Token, func(h *handover) {
		h.Answered, h.Problem, h.Missing, h.Staying = true, plaintext.Shorten(c.Inventory.Problem, maxProblemBytes), listed(missing), listed(c.Inventory.Staying)
	})
}

func listed(names []string) string {
	return plaintext.Shorten(strings.Join(names[:min(len(names), maxProblemBytes)], ", "), maxProblemBytes)
}

// awaitEverything returns nil when this site has the users and the buckets of their home. A link without users has nothing to wait for.
func (a *admin) awaitEverything(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, promoteTime)
	defer cancel()
	p, err := a.r.find(a.Site)
	if err != nil || !p.Users.Follows && !a.hasLostUsers(ctx, p) {
		return err
	}
	for round := 1; ; round++ {
		u, err := a.askHome(ctx)
		if err != nil {
			return err
		}
		switch h := u.Handover; {
		case u.Offer != nil:
			return errors.New("nothing was promoted, because the users here differ from those of their home: run site.accept -all first")
		case u.Yields:
			return fmt.Errorf("nothing was promoted, because %s has not sent its users and its new buckets since it became their home. "+
				"Run site.mirror -all there first. Otherwise deleted users would work again", a.Site)
		case h.Problem != "" || u.Lane.Begun != u.Lane.Ended && h.Polls > 0:
			return fmt.Errorf("nothing was promoted, because %s has not sent its users: see site.status there. %s", a.Site, h.Problem)
		case h.Missing != "" && round < handoverRounds:
			continue
		case h.Missing != "":
			return fmt.Errorf("nothing was promoted, because these buckets of %s have no mirror here: %s. site.status there says why", a.Site, h.Missing)
		case h.Polls > 0:
			a.say("%s has release 0.4.0, and does not say whether it has buckets without a mirror.", a.Site)
		case h.Staying != "":
			a.say("These buckets are not mirrored to this site, and stay at %s: %s.", a.Site, h.Staying)
		}
		return nil
	}
}

// hasLostUsers reports whether the other site has just taken the users over. The sender is about to find that out.
func (a *admin) hasLostUsers(ctx context.Context, p *site) bool {
	if !p.isUsersHome() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, lookTime)
	defer cancel()
	theirs, err := a.ask(ctx, a.peerOf(a.r, p.Name), &call{Op: opUsers, KnowsHandover: true}, nil)
	return err == nil && theirs.Site.Role.IsHome() && theirs.Site.Epoch > p.Users.Epoch
}

// askHome asks the question, and returns the state of the users with the answer.
func (a *admin) askHome(ctx context.Context) (*usersState, error) {
	token := newToken(a.Now())
	for wait := time.Duration(0); pause.For(ctx, wait); wait = pollEvery {
		r, _, err := a.registry(ctx)
		if err != nil {
			continue
		}
		p, err := r.find(a.Site)
		if err != nil {
			return nil, err
		}
		if h := p.Users.Handover; h != nil && h.Token == token && h.Answered {
			return &p.Users, nil
		} else if h == nil || h.Token != token { // also after a new term has replaced the state. After a failure the next round tries again
			_ = a.changeSite(ctx, a.Site, func(_ *registry, p *site) error { p.Users.Handover = &handover{Token: token}; return nil })
		}
	}
	return nil, fmt.Errorf("nothing was promoted, because %s has not handed over its users. It is down or cut off, lacks the endpoint of this site, or no longer sends them: "+
		"site.status shows that at both sites. If the home is gone, use -force", a.Site)
}
