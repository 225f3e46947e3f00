package sites

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"weed/internal/task/pause"
	"weed/internal/wire"
)

// usersName stands for the users among buckets. No bucket has this name.
const usersName = "(users)"

// verifyUsers compares the users of this site with their mirror. A change needs a moment to arrive, so only a lasting difference counts.
func (a *admin) verifyUsers(ctx context.Context, p *site) {
	for try := 1; ; try++ {
		proof := wire.SiteProof{Bucket: usersName, At: a.Now(), AsOf: a.Now()}
		err := a.compareUsers(ctx, p, &proof)
		if errors.Is(err, errNoComparison) {
			a.say("The users were not compared, because %s has release 0.4.0.", p.Name)
			return
		}
		if proof.Failure = textOf(err); proof.Differing == 0 || try == 3 || !pause.For(ctx, usersEvery) {
			if a.result.Proofs = append(a.result.Proofs, proof); a.Fix && proof.Differing > 0 {
				_ = a.changeSite(ctx, p.Name, func(_ *registry, p *site) error { p.Users.Again = true; return nil }) // or else within usersAgain
			}
			return
		}
	}
}

var errNoComparison = errors.New("the other site can't compare users")

func (a *admin) compareUsers(ctx context.Context, p *site, proof *wire.SiteProof) error {
	to := a.peerOf(a.r, p.Name)
	theirs, err := a.ask(ctx, to, &call{Op: opUsers, KnowsHandover: true}, nil)
	switch {
	case err != nil:
		return err
	case theirs.Site.Role.IsHome():
		return fmt.Errorf("both this site and %s act as the home of the users, so they can't be compared: site.status says what to do", p.Name)
	case !p.MirrorsAll:
		return fmt.Errorf("they are not sent until site.mirror -all -to=%s", p.Name)
	case !theirs.ComparesUsers:
		return errNoComparison
	}
	shared, err := a.Users.Share(ctx)
	if err != nil {
		return err
	}
	if theirs, err = a.ask(ctx, to, &call{Op: opCompareUsers, Users: shared}, nil); err != nil || theirs.Users == nil {
		return cmp.Or(err, errMalformed)
	}
	for i := range shared {
		if !wire.IsRetired(shared[i].AccessKey) {
			proof.Keys++
		}
	}
	would := theirs.Users
	proof.Differing = would.Added + would.Changed + would.Removed + would.Skipped
	for _, example := range would.Examples {
		verb, name, _ := strings.Cut(example, " ")
		state := map[string]string{"adds": "is missing", "changes": "differs", "removes": "is left over", "skips": "has a name that the mirror has itself"}[verb]
		if state != "" && len(proof.Named) < namedKeys {
			proof.Named = append(proof.Named, shortKey(name)+" "+state)
		}
	}
	return nil
}

// serveUsersComparison returns what the users of the home would change here.
func (s *Service) serveUsersComparison(ctx context.Context, from *site, c *call) (answer, error) {
	if !from.accepts(everything) || s.Users == nil || from.isUsersHome() {
		return answer{}, errors.New("it takes no users from this site")
	}
	would, err := s.Users.Follow(ctx, from.Name, c.Users, false, true)
	return answer{Users: &would}, err
}
