package keyring

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/security/secret"
	"weed/internal/wire"
	"weed/s3/access"
)

// A site is a cluster with one gateway.
type site struct {
	*Ring
	t *testing.T
}

func newSite(t *testing.T, own *access.Identities) site {
	s := site{New(Config{Records: Records{Masters: &fakeMasters{}, Secret: secret.New()}, Own: own}), t}
	s.Confine(func(string, string) bool { return true })
	return s
}

func (s site) must(errs ...error) {
	s.t.Helper()
	if err := errors.Join(errs...); err != nil {
		s.t.Fatal(err)
	}
	s.Refresh(s.t.Context())
}

// addUser gives the user a key whose access key is the user's name.
func (s site) addUser(name string) {
	s.t.Helper()
	_, err := s.Records().Set(s.t.Context(), User, name, func(e *Entry) { e.Actions = []string{"Read"} })
	s.must(err, s.Records().Add(s.t.Context(), Key{AccessKey: name, Secret: "long enough", Identity: name}))
}

func (s site) disableUser(name string, disabled bool) {
	s.t.Helper()
	_, err := s.Records().DisableUser(s.t.Context(), name, disabled)
	s.must(err)
}

func (s site) deleteUser(name string) {
	s.t.Helper()
	s.must(s.Records().Remove(s.t.Context(), User, name))
}

func (s site) follow(home site, yields bool) wire.SiteOffer {
	s.t.Helper()
	shared, err1 := home.Share(s.t.Context())
	done, err2 := s.Follow(s.t.Context(), "home", shared, yields, false)
	s.must(err1, err2)
	return done
}

// accepts checks which of the access keys work.
func (s site) accepts(want string, accessKeys ...string) {
	s.t.Helper()
	got := slices.DeleteFunc(accessKeys, func(accessKey string) bool { _, found := s.Secret(accessKey); return !found })
	if fmt.Sprint(got) != "["+want+"]" {
		s.t.Errorf("the keys %v work, want [%s]", got, want)
	}
}

func (s site) revision() uint64 { return s.now.Load().records.Revision }

func TestLockAtAMirrorOutlastsWhatTheHomeDoes(t *testing.T) {
	home, mirror, ctx := newSite(t, nil), newSite(t, nil), t.Context()
	for _, name := range []string{"ann", "bob", "cat", "dan"} {
		home.addUser(name)
	}
	home.disableUser("cat", true)
	mirror.follow(home, false)
	session, err := mirror.Assume("ann", Terms{Life: time.Hour})
	mirror.must(err, mirror.Records().Disable(ctx, "bob", true))
	mirror.disableUser("ann", true)
	mirror.disableUser("cat", true) // the home has disabled her already
	for _, disabled := range []bool{true, false} {
		home.disableUser("ann", disabled)
		home.disableUser("cat", disabled)
		home.must(home.Records().Disable(ctx, "bob", disabled))
		mirror.follow(home, false)
	}
	mirror.accepts("dan", "ann", "bob", "cat", "dan")

	mirror.follow(newSite(t, nil), false) // the home sends nobody, and then everybody again
	if done := mirror.follow(home, false); done.Locked != 3 {
		t.Errorf("%+v", done)
	}
	mirror.accepts("dan", "ann", "bob", "cat", "dan")
	before := mirror.revision()
	if done := mirror.follow(home, false); mirror.revision() != before || done.Added+done.Changed+done.Removed > 0 {
		t.Errorf("a message without changes has written something: %+v", done)
	}

	mirror.disableUser("ann", false)
	mirror.must(mirror.Records().Disable(ctx, "bob", false))
	mirror.follow(home, false)
	mirror.accepts("ann bob dan", "ann", "bob", "cat", "dan")
	if _, err := mirror.SessionSecret(session.AccessKey, session.Token); err == nil {
		t.Error("a session from before the lock works again")
	}
}

func TestMirrorDoesNotEnableWhatItsHomeHasDisabled(t *testing.T) {
	home, mirror, ctx := newSite(t, nil), newSite(t, nil), t.Context()
	home.addUser("ann")
	home.addUser("bob")
	home.disableUser("ann", true)
	home.must(home.Records().Disable(ctx, "bob", true))
	mirror.follow(home, false)
	_, ofUser := mirror.Records().DisableUser(ctx, "ann", false)
	if ofKey := mirror.Records().Disable(ctx, "bob", false); !errors.Is(ofUser, ErrMirrored) || !errors.Is(ofKey, ErrMirrored) {
		t.Errorf("the user: %v; the key: %v", ofUser, ofKey)
	}
}

func TestSessionsStayEndedAfterALockAtAMirror(t *testing.T) {
	home, mirror := newSite(t, nil), newSite(t, nil)
	home.addUser("ann")
	mirror.follow(home, false)
	session, err := mirror.Assume("ann", Terms{Life: time.Hour})
	mirror.must(err)
	mirror.disableUser("ann", true)
	mirror.disableUser("ann", false)
	mirror.follow(home, false)
	if _, err := mirror.SessionSecret(session.AccessKey, session.Token); err == nil {
		t.Error("the session works again")
	}
}

func TestFormerHomeKeepsTheRevocationsThatItNeverSent(t *testing.T) {
	a, b, ctx := newSite(t, nil), newSite(t, nil), t.Context()
	for _, name := range []string{"ann", "bob", "cat", "dan"} {
		a.addUser(name)
	}
	b.follow(a, false)
	a.disableUser("ann", true)
	a.deleteUser("bob")
	a.must(a.Records().Delete(ctx, "cat"), b.Adopt(ctx, "home"))
	a.follow(b, true)
	a.follow(b, false)
	a.must(a.Adopt(ctx, "home"))
	a.accepts("dan", "ann", "bob", "cat", "dan")
}

func TestKeyFromTheMirrorEndsWithItsUser(t *testing.T) {
	for _, isReplaced := range []bool{false, true} {
		home, mirror := newSite(t, nil), newSite(t, nil)
		home.addUser("ann")
		mirror.follow(home, false)
		mirror.must(mirror.Records().Add(t.Context(), Key{AccessKey: "local", Secret: "long enough", Identity: "ann"}))
		home.disableUser("ann", true)
		home.disableUser("ann", false)
		mirror.follow(home, false)
		mirror.accepts("local", "local")
		if home.deleteUser("ann"); isReplaced {
			home.addUser("ann")
		}
		mirror.follow(home, false)
		mirror.accepts("", "local")
	}
}

func TestUsersHaveTheSameIDAtBothSites(t *testing.T) {
	home, mirror := newSite(t, nil), newSite(t, nil)
	same := func(when string, names ...string) {
		t.Helper()
		mirror.follow(home, false)
		for _, name := range names {
			if there, here := home.Of(name).Account, mirror.Of(name).Account; there != here || access.NameOf(here) != name {
				t.Errorf("%s: %s has the id %s at the home, and %s at the mirror", when, name, there, here)
			}
		}
	}
	for _, name := range []string{"ann", "bob", "gone", "local"} {
		home.addUser(name)
	}
	mirror.addUser("local")
	home.deleteUser("ann")
	home.deleteUser("gone")
	home.deleteUser("local")
	home.addUser("ann")
	same("at first", "ann", "bob")

	shared, err := home.Share(t.Context())
	kept, withheld := home.ForOlderSite(shared)
	if err != nil || fmt.Sprint(withheld) != "[user/ann ann]" && fmt.Sprint(withheld) != "[ann user/ann]" || len(kept) != 2 {
		t.Errorf("an older site gets %v, and not %v: %v", kept, withheld, err)
	}
	_, err = mirror.Follow(t.Context(), "home", slices.DeleteFunc(shared, func(k wire.S3Key) bool { return wire.IsRetired(k.AccessKey) }), false, false)
	if mirror.must(err); mirror.Of("ann").Account != home.Of("ann").Account {
		t.Error("the message of an older home has changed an id")
	}

	home.deleteUser("ann")
	home.addUser("ann")
	same("between two messages", "ann")
	_, err = mirror.Follow(t.Context(), "home", nil, false, false)
	mirror.must(err)
	same("after a new link", "ann", "bob")
	mirror.must(mirror.Adopt(t.Context(), "home"))
	mirror.addUser("gone")
	if gone, local := mirror.Of("gone").Account, mirror.Of("local").Account; gone == "gone" || local != "local" {
		t.Errorf("after a promotion, the new user has the id %s, and the local user %s", gone, local)
	}
}

func TestDerivedKeysEndWithTheirParent(t *testing.T) {
	own, ctx := access.NewIdentities(), t.Context()
	s := newSite(t, own)
	add := func(accessKey, parent string) error {
		return s.Records().Add(ctx, Key{AccessKey: accessKey, Secret: "long enough", Identity: "ops", Actions: []string{"Admin"}, Parent: parent})
	}
	s.must(own.AddAdmin("configured", "secret"), add("first", ""), add("child", "first"), add("grandchild", "child"), add("sibling", ""),
		add("of-file", "configured"), add("of-nobody", "removed from the file"), add("x", "y"), add("y", "x"))
	accepts := func(want string) {
		t.Helper()
		s.accepts(want, "first", "child", "grandchild", "sibling", "of-file", "of-nobody", "x")
	}
	accepts("first child grandchild sibling of-file")
	session, err := s.Assume("grandchild", Terms{Life: time.Hour})
	s.must(err, s.Records().Disable(ctx, "first", true))
	accepts("sibling of-file")
	s.must(s.Records().Disable(ctx, "first", false))
	accepts("first child grandchild sibling of-file")
	if _, err := s.SessionSecret(session.AccessKey, session.Token); err == nil {
		t.Error("the session works again")
	}
	s.must(s.Records().Delete(ctx, "first"), add("first", ""), s.Records().Delete(ctx, "x"))
	accepts("first sibling of-file")
}

func TestConfigurationBringsNoDeletedKeyBack(t *testing.T) {
	own, ctx := access.NewIdentities(), t.Context()
	s := newSite(t, own)
	former := &Key{AccessKey: "former", Secret: "long enough"}
	_, err := s.Begin(ctx, former)
	s.must(err, own.AddAdmin("ann", "long enough"), own.AddAdmin("other", "secret"))
	s.addUser("ann")
	s.must(s.Records().Delete(ctx, "ann"), s.Records().Delete(ctx, "former"))

	s = site{New(s.cfg), t} // the gateway starts again
	_, err = s.Begin(ctx, nil)
	s.accepts("other", "ann", "former", "other")
	_, formerErr := s.Begin(ctx, former)
	s.must(err, formerErr)
	s.accepts("other", "ann", "former", "other")
	s.must(s.Records().Add(ctx, Key{AccessKey: "ann", Secret: "long enough", Identity: "ann"}))
	s.accepts("ann", "ann")
}

func TestRevocationsNeedNoSecret(t *testing.T) {
	all := []string{"stored", "unstored", "disabled", "deleted", "replaced", "child", "ofAnn", "ann"}
	var identities []string
	for _, name := range all {
		identities = append(identities, fmt.Sprintf(`{"name": %q, "actions": ["Admin"], "credentials": [{"accessKey": %[1]q, "secretKey": "configured"}]}`, name))
	}
	own, err := access.ReadIdentities(strings.NewReader(`{"identities": [` + strings.Join(identities, ",") + `]}`))
	for name, its := range map[string]*secret.Secret{"no secret": nil, "another secret": secret.New()} {
		t.Run(name, func(t *testing.T) {
			s, ctx := newSite(t, nil), t.Context()
			add := func(accessKey, parent string) error {
				return s.Records().Add(ctx, Key{AccessKey: accessKey, Secret: "long enough", Identity: "ops", Actions: []string{"Admin"}, Parent: parent})
			}
			gateway := site{New(Config{Records: Records{Masters: s.cfg.Masters, Secret: its}, Own: own}), t}
			_, userErr := s.Records().Set(ctx, User, "ann", func(e *Entry) { e.Actions = []string{"Read"} })
			gateway.must(err, userErr, add("stored", ""), add("disabled", ""), add("deleted", ""), add("replaced", ""),
				add("child", "disabled"), s.Records().Add(ctx, Key{AccessKey: "ofAnn", Secret: "long enough", Identity: "ann"}))
			gateway.accepts(strings.Join(all, " "), slices.Clone(all)...)

			s.disableUser("ann", true)
			gateway.must(s.Records().Disable(ctx, "disabled", true), s.Records().Delete(ctx, "deleted"), s.Records().Delete(ctx, "replaced"),
				add("replaced", ""))
			gateway.accepts("stored unstored", slices.Clone(all)...)

			s.disableUser("ann", false)
			gateway.must(s.Records().Disable(ctx, "disabled", false))
			gateway.accepts("stored unstored disabled child ofAnn ann", slices.Clone(all)...)
		})
	}
}

func TestAnonymousGetsOnlyItsConfiguredRightsBackWithoutASecret(t *testing.T) {
	own, err := access.ReadIdentities(strings.NewReader(`{"identities": [{"name": "anonymous", "actions": ["Read:public"]}]}`))
	s, ctx := newSite(t, nil), t.Context()
	gateway := site{New(Config{Records: Records{Masters: s.cfg.Masters}, Own: own}), t}
	grant := func() error {
		_, err := s.Records().Set(ctx, User, access.Anonymous, func(e *Entry) { e.Actions = []string{"Read", "Write"} })
		return err
	}
	gateway.must(err, grant(), s.Records().Remove(ctx, User, access.Anonymous))
	if gateway.Of("").HasRights() {
		t.Error("anonymous has rights after its deletion")
	}
	gateway.must(grant())
	if gateway.Of("") != own.Of("") {
		t.Errorf("anonymous is %+v, want the identity of the configuration", gateway.Of(""))
	}
}

func TestRingWithoutASecretExpectsNoKeysFromTheMasters(t *testing.T) {
	if known, err := New(Config{}).Knows("unknown", "secret"); known || err != nil {
		t.Errorf("known: %v, with %v, want a plain refusal", known, err)
	}
}

func TestFullTraceKeepsItsNewestTombstones(t *testing.T) {
	full := trace{suffixes: map[string]string{"retired": "abcdef"}}
	for i := range maxRetiredNames - 1 {
		full.suffixes[fmt.Sprintf("hash%03d", i)] = fmt.Sprint(tombstoneMark, i)
	}
	kept := full.withSpace(&wire.S3Keys{}, traceName(0), 1).suffixes
	if len(kept) >= maxRetiredNames || kept["hash248"] == "" || kept["hash200"] == "" || kept["hash009"] != "" || kept["retired"] != "abcdef" || kept[otherNames] != "" {
		t.Errorf("%d entries: %v", len(kept), kept)
	}
}
