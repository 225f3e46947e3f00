package sites

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"weed/filer/objects"
	"weed/internal/task/pause"
	"weed/internal/text/plaintext"
)

// promoteTime is how long a promotion waits for the home. Its token lapses a little later, if the command has not withdrawn it.
const promoteTime = time.Minute

func newToken(now time.Time) string { return strconv.FormatInt(now.Unix(), 10) + "-" + newID() }

func hasLapsed(token string, now time.Time) bool {
	text, _, _ := strings.Cut(token, "-")
	issued, _ := strconv.ParseInt(text, 10, 64)
	return now.Sub(time.Unix(issued, 0)) > 2*promoteTime || time.Unix(issued, 0).Sub(now) > 2*maxSkew // or a clock was ahead
}

// setToken asks the home of a mirror to hand over. The token "" withdraws that.
func (b *bucket) setToken(ctx context.Context, token string) (isHome bool, err error) {
	err = b.SetSite(ctx, func(in *objects.Bucket) (objects.Site, error) {
		next := in.Site
		if isHome = next.Role.IsHome(); next.Role == objects.Mirror {
			next.Token = token
		}
		return next, nil
	})
	return isHome, err
}

// force makes a bucket a home without the other site. A home that was handing over takes writes again, in its old epoch: the mirror may
// have taken over.
func (b *bucket) force(ctx context.Context) error {
	return b.SetSite(ctx, func(in *objects.Bucket) (objects.Site, error) {
		next := in.Site
		if next.Role == objects.Mirror {
			return promoted(next), nil
		} else if next.Role == objects.Leaving {
			next.Role, next.Token = objects.Home, ""
		}
		return next, nil
	})
}

// checkPlanned refuses a planned promotion that would leave something behind.
func (a *admin) checkPlanned(ctx context.Context) error {
	list, err := a.linked(ctx)
	for i := 0; i < len(list) && err == nil; i++ {
		if in := &list[i]; in.Site.Role == objects.Mirror {
			b, _ := a.bucket(in.Name) // Do has seen that the store has buckets
			var n notes
			if n, err = b.notes(ctx, in.Site.Term); n.unreadable() != "" {
				err = fmt.Errorf("nothing was promoted. %s: %s", in.Name, n.unreadable())
			}
		}
	}
	if err == nil && a.All {
		err = a.awaitEverything(ctx)
	}
	return err
}

// checkHomes asks the other site about the buckets that seem to need no promotion. A site that was down or cut off during a forced
// promotion still takes itself for their home, and would report success just before it becomes the mirror.
func (a *admin) checkHomes(ctx context.Context, list []objects.Bucket) (doubt, refusal error) {
	limit := lookTime
	if a.Force { // a failover must not wait for a site that is gone
		limit = askTime
	}
	var unconfirmed []string
	var cause error
	silence := map[string]error{} // by site, so that a site that is gone costs only one timeout
	for i := range list {
		name, own := list[i].Name, list[i].Site
		if !own.Role.IsHome() {
			continue
		}
		v, err := view{own: own}, silence[own.Peer]
		if err == nil {
			within, cancel := context.WithTimeout(ctx, limit)
			v.mirror, err = a.ask(within, a.peerOf(a.r, own.Peer), &call{Op: opLook, Bucket: name, Site: own}, nil)
			cancel()
		}
		if !errors.Is(err, errAnswered) {
			silence[own.Peer] = err
		}
		if err != nil {
			unconfirmed, cause = append(unconfirmed, name), cmp.Or(cause, fmt.Errorf("can't ask %s whether it has taken over: %w", own.Peer, err))
		} else if v.isDeposed() {
			return nil, fmt.Errorf("nothing was promoted, because %s has taken %s over. Repeat the command when site.status shows a mirror here", own.Peer, name)
		}
	}
	if cause == nil {
		return nil, nil
	}
	return fmt.Errorf("this site takes the writes of %s, but %w. "+
		"After such a takeover, the writes here are set aside when the sites meet again. See site.status at both sites", listed(unconfirmed), cause), nil
}

func (a *admin) promote(ctx context.Context) error {
	if !a.Force {
		if err := a.checkPlanned(ctx); err != nil {
			return err
		}
	}
	list, err := a.linked(ctx)
	if err != nil {
		return err
	}
	// A doubt does not stop the other buckets, because a site without the other's endpoint could never finish its promotion then.
	doubt, err := a.checkHomes(ctx, list)
	if err == nil {
		err = a.takeOver(ctx, list)
	}
	switch {
	case err != nil || doubt == nil:
		return err
	case a.Force:
		a.say("Warning: %v.", doubt)
		return nil
	case a.result.Count > 0:
		doubt = fmt.Errorf("%w. The other buckets are promoted", doubt)
	}
	if a.All && len(a.result.Notes) > 0 { // an error takes the place of the result, whose notes say what has become of the users
		return fmt.Errorf("%w. %s", doubt, strings.Join(a.result.Notes, " "))
	}
	return doubt
}

// takeOver makes this site the home of the buckets, and with -all of the users.
func (a *admin) takeOver(ctx context.Context, list []objects.Bucket) (err error) {
	if a.Bucket != "" && list[0].Site.Role == objects.Home {
		a.say("The home of %s is here already.", a.Bucket)
	}
	var waiting []*bucket
	for i := 0; i < len(list) && err == nil; i++ {
		b, _ := a.bucket(list[i].Name) // Do has seen that the store has buckets
		switch role := list[i].Site.Role; {
		case role == objects.Home:
			continue
		case a.Force:
			err = b.force(ctx)
		case role == objects.Leaving:
			err = fmt.Errorf("the home of %s is moving to %s. If that site is gone, -force takes writes here again", b.name, list[i].Site.Peer)
		default:
			waiting = append(waiting, b)
			_, err = b.setToken(ctx, newToken(a.Now()))
		}
		a.result.Count++
	}
	for end := time.Now().Add(promoteTime); err == nil && len(waiting) > 0 && time.Now().Before(end) && pause.For(ctx, pollEvery); {
		waiting = slices.DeleteFunc(waiting, func(b *bucket) bool {
			in, err := b.read(ctx)
			return err == nil && in.Site.Role.IsHome()
		})
	}
	if err = errors.Join(err, withdraw(ctx, waiting)); err == nil && a.All {
		err = a.promoteUsers(ctx)
	}
	return err
}

// withdraw ends the promotions that have not happened, so that their homes take writes again.
func withdraw(ctx context.Context, waiting []*bucket) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lookTime)
	defer cancel()
	var late []string
	for _, b := range waiting {
		if isHome, _ := b.setToken(ctx, ""); !isHome { // a token that stays lapses
			late = append(late, b.name)
		}
	}
	if len(late) == 0 {
		return nil
	}
	return fmt.Errorf("the home has not handed over %s. It is down, cut off or far behind, or lacks the endpoint of this site: site.status shows that at both sites. "+
		"If the home is gone, use -force. If it has deleted the bucket, run site.unlink for that bucket here, and repeat the command", plaintext.Shorten(strings.Join(late, ", "), maxProblemBytes))
}

// demote makes a bucket a mirror that follows nobody. The other site then offers its state, and all that differs is set aside as unsent.
func (a *admin) demote(ctx context.Context) error {
	if _, err := a.r.find(a.Site); err != nil {
		return err
	}
	b, _ := a.bucket(a.Bucket)
	return b.SetSite(ctx, func(in *objects.Bucket) (objects.Site, error) {
		return objects.Site{Role: objects.Mirror, Peer: a.Site, Epoch: in.Site.Epoch, Life: a.r.life, Unsure: true}, in.Pending()
	})
}

// accept lets a mirror follow the term that its administrator has seen.
func (a *admin) accept(ctx context.Context) error {
	if a.Bucket == "" {
		return a.acceptUsers(ctx)
	}
	b, _ := a.bucket(a.Bucket)
	if a.Offer == "" {
		return b.acceptRefused(ctx)
	}
	return b.SetSite(ctx, func(in *objects.Bucket) (objects.Site, error) {
		next := in.Site
		n, err := b.notes(ctx, next.Term)
		o, found := get[offer](n, noteOffer)
		if err == nil && (!found || o.ID != a.Offer || o.ID == next.Term || next.Role != objects.Mirror) {
			err = errors.New("the offer has changed: run site.accept again")
		}
		if err == nil { // the note belongs to the offered term, so it has no effect unless that term begins
			_, err = b.Commit(ctx, objects.Record{Term: n.term, Notes: []objects.Note{put(notes{o.ID, n.rows}, noteAccepted, acceptance{At: a.Now()})}})
		}
		next.Pair, next.Epoch, next.Term, next.Life, next.Token = o.Pair, o.Epoch, o.ID, a.r.life, ""
		return next, err
	})
}

// acceptRefused lets the changes pass that locks have refused. The home repeats them within refusedFor.
func (b *bucket) acceptRefused(ctx context.Context) error {
	in, err := b.read(ctx)
	if err != nil {
		return err
	}
	n, err := b.notes(ctx, in.Site.Term)
	if err != nil {
		return err
	}
	now := b.Now()
	if last, _ := get[refusal](n, noteRefused); in.Site.Role != objects.Mirror || now.Sub(last.At) >= refusedFor {
		return errors.New("there is nothing to accept: see site.status")
	}
	accepted := put(n, noteAccepted, acceptance{At: now, Until: now.Add(refusedFor)})
	_, err = b.Commit(ctx, objects.Record{Term: n.term, Notes: []objects.Note{accepted, put(n, noteRefused, refusal{})}})
	return err
}
