package keyring

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weed/client"
	"weed/internal/security/auth"
	"weed/internal/security/secret"
	"weed/internal/security/webid"
	"weed/internal/wire"
	"weed/s3/access"
	"weed/s3/request"
	"weed/s3/s3err"
)

const (
	mayRead = `{"Statement": {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}}`
	mayAll  = `{"Statement": {"Effect": "Allow", "Action": "s3:*", "Resource": "*"}}`
)

func (s *sessions) setPolicy(name, text string) error {
	return second(s.Set(s.t.Context(), Policy, name, func(e *Entry) { e.Document = []byte(text) }))
}

func (s *sessions) setProvider(issuer string, audiences ...string) error {
	return second(s.SetProvider(s.t.Context(), "corp", func(p *webid.Provider) { p.Issuer, p.Audiences = issuer, audiences }))
}

func (s *sessions) mapAll(to ...string) error {
	return s.Map(s.t.Context(), Mapping{Provider: "corp", Subject: "*", To: to})
}

const issuer = "https://a.test"

func (s *sessions) assumeWeb() Session {
	s.t.Helper()
	s.must(second(s.Set(s.t.Context(), Group, "g", func(*Entry) {})), s.setProvider(issuer, "weed", "other"), s.mapAll("g"))
	session, err := s.issuer.AssumeWeb(&webid.Identity{Provider: "corp", Issuer: issuer, Audience: "weed", Subject: "bo", Name: "bo"}, Terms{Life: time.Hour})
	s.must(err)
	return session
}

// No time passes in these tests.
func TestEndedSessionsStayEnded(t *testing.T) {
	const full = "AmazonS3FullAccess"
	ofKey := func(s *sessions) Session { return s.assume(Terms{}) }
	withPolicy := func(name, text string) func(*sessions) Session {
		return func(s *sessions) Session {
			if text != "" {
				s.must(s.setPolicy(name, text))
			}
			return s.assume(Terms{Policies: []string{name}})
		}
	}
	for name, c := range map[string]struct {
		begin  func(*sessions) Session
		change func(*sessions) []error
	}{
		"policy": {withPolicy("p", mayRead), func(s *sessions) []error {
			return []error{s.Remove(s.t.Context(), Policy, "p"), s.setPolicy("p", mayAll)}
		}},
		"own policy with a name of AWS": {withPolicy(full, mayRead), func(s *sessions) []error { return []error{s.Remove(s.t.Context(), Policy, full)} }},
		"policy of AWS": {withPolicy(full, ""), func(s *sessions) []error {
			return []error{s.setPolicy(full, AWSPolicies[full]), s.Remove(s.t.Context(), Policy, full)}
		}},
		"user": {ofKey, func(s *sessions) []error { return []error{s.Remove(s.t.Context(), User, "ann"), s.createUser()} }},
		"key":  {ofKey, func(s *sessions) []error { return []error{s.Delete(s.t.Context(), "KEY"), s.createUser()} }},
		"key without the secret": {ofKey, func(s *sessions) []error {
			return []error{(&Records{Masters: s.Masters}).Delete(s.t.Context(), "KEY"), s.createUser()}
		}},
		"disabled key is imported": {ofKey, func(s *sessions) []error { return []error{s.Disable(s.t.Context(), "KEY", true), s.createUser()} }},
		"mapping":                  {(*sessions).assumeWeb, func(s *sessions) []error { return []error{s.mapAll(), s.mapAll("g")} }},
		"provider": {(*sessions).assumeWeb, func(s *sessions) []error {
			return []error{s.Remove(s.t.Context(), Provider, "corp"), s.setProvider(issuer, "weed"), s.mapAll("g")}
		}},
		"audience": {(*sessions).assumeWeb, func(s *sessions) []error {
			return []error{s.setProvider(issuer, "other"), s.setProvider(issuer, "weed")}
		}},
		"issuer": {(*sessions).assumeWeb, func(s *sessions) []error {
			return []error{s.setProvider("https://b.test", "weed"), s.setProvider(issuer, "weed")}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSessions(t)
				var ended []Session
				for range 3 {
					session := c.begin(s)
					s.check(session, nil)
					s.must(c.change(s)...)
					ended = append(ended, session)
					for _, session := range ended {
						s.check(session, s3err.InvalidToken)
					}
				}
			})
		})
	}
}

func TestSessionsSurviveOtherChanges(t *testing.T) {
	const readOnly = "AmazonS3ReadOnlyAccess"
	s := newSessions(t)
	s.must(s.setPolicy("p", mayAll), s.setPolicy("q", mayAll))
	web, managed, ofAWS := s.assumeWeb(), s.assume(Terms{Policies: []string{"p"}}), s.assume(Terms{Policies: []string{readOnly}})
	s.must(s.setProvider(issuer, "weed", "third"), s.setPolicy("p", mayRead), s.Remove(t.Context(), Policy, "q"), s.setPolicy(readOnly, mayAll))
	for _, session := range []Session{web, managed, ofAWS} {
		if s.check(session, nil); access.Allowed(s.other.Of(auth.WithToken(session.AccessKey, session.Token)), nil, request.PutObject, "b", "k") {
			t.Errorf("a session of %s may write", session.Identity)
		}
	}
}

func TestTicketWithoutStamps(t *testing.T) {
	s := newSessions(t)
	s.must(s.setPolicy("p", mayRead))
	old := &ticket{Policies: []string{"p"}, ExpiresSecond: time.Now().Add(time.Hour).Unix()}
	s.must(second(s.other.now.Load().all.namedPolicy(old, 0)), s.Remove(t.Context(), Policy, "p"), s.setPolicy("p", mayAll))
	if _, err := s.other.now.Load().all.namedPolicy(old, 0); !errors.Is(err, s3err.InvalidToken) {
		t.Error(err)
	}
}

func TestIDs(t *testing.T) {
	s, ctx := newSessions(t), t.Context()
	id := func() string { s.must(); return s.other.Of("KEY").Account }
	s.must(second(s.DisableUser(ctx, "ann", true)), second(s.DisableUser(ctx, "ann", false)), s.Delete(ctx, "KEY"), s.createUser())
	seen := []string{id()}
	if seen[0] != "ann" {
		t.Fatalf("the first user has the id %s", seen[0])
	}
	isNew := func(id string) {
		t.Helper()
		if slices.Contains(seen, id) || access.NameOf(id) != "ann" || s.other.Grantee("ann") != id {
			t.Errorf("the id is %s after %v, and a grant goes to %s", id, seen, s.other.Grantee("ann"))
		}
		for _, one := range append(seen, id) {
			if shown := s.other.ShownGrantee(one); s.other.Grantee(shown) != one {
				t.Errorf("the grant to %s is shown as %s, and written back as %s", one, shown, s.other.Grantee(shown))
			}
		}
		seen = append(seen, id)
	}
	s.must((&Records{Masters: s.Masters}).Remove(ctx, User, "ann"), s.createUser())
	isNew(id())
	next := secret.New()
	s.Secret, _ = secret.Parse(next.Text() + "\n" + s.Secret.Text())
	s.must(second(s.Reseal(ctx)))
	if s.Secret = next; id() != seen[1] {
		t.Error("a new secret has changed the id")
	}

	s.must(s.Remove(ctx, User, "ann"))
	if got := s.other.Grantee("ann"); got != "ann" {
		t.Errorf("a grant to a free name goes to %s", got)
	}
	first, err1 := s.Create(ctx, "ann", []string{"Read"})
	rotated, err2 := s.Create(ctx, "ann", []string{"Read"})
	s.must(err1, err2)
	isNew(s.other.Of(first.AccessKey).Account)
	if s.must(s.Delete(ctx, first.AccessKey)); s.other.Of(rotated.AccessKey).Account != seen[2] {
		t.Error("the rotation of a key has changed its id")
	}
	s.must(s.Delete(ctx, rotated.AccessKey), s.createUser())
	isNew(id())
	if _, err := s.Create(ctx, seen[1], []string{"Read"}); err == nil {
		t.Error("a key got an id as its name")
	}

	before := s.assumeWeb()
	s.must(s.Remove(ctx, Provider, "corp"))
	if after := s.assumeWeb(); before.ID != "corp:bo" || after.ID == before.ID || s.other.Grantee("corp:bo") != after.ID || s.other.Grantee(after.ID) != after.ID ||
		s.other.Grantee(s.other.ShownGrantee(before.ID)) != before.ID {
		t.Errorf("web identities: %s, then %s", before.ID, after.ID)
	}
}

func TestLeftoverKeyIsNotAdopted(t *testing.T) {
	s := newSessions(t)
	s.must(s.Masters.RemoveS3Key(t.Context(), s.other.now.Load().records.Revision, "user/ann"))
	if _, err := s.Set(t.Context(), User, "ann", func(*Entry) {}); !errors.Is(err, ErrNameUsed) {
		t.Errorf("creating the user: %v", err)
	}
	if err := s.Import(t.Context(), s.key); !errors.Is(err, ErrNoEntry) {
		t.Errorf("importing a key without its user: %v", err)
	}
}

func TestTracesStayBounded(t *testing.T) {
	s, ctx := newSessions(t), t.Context()
	record, _ := placeOf("user/ann")
	var names []string
	for i := 0; len(names) < 2*maxRetiredNames; i++ {
		if at, _ := placeOf(fmt.Sprint("user/u", i)); at == record {
			names = append(names, fmt.Sprint("u", i))
		}
	}
	create := func(name string) string {
		e, err := s.Set(ctx, User, name, func(*Entry) {})
		if err != nil {
			t.Fatal(err)
		}
		return e.ID
	}
	create(names[0])
	s.must(s.Remove(ctx, User, names[0]))
	reborn, ids := create(names[0]), map[string]string{}
	for i, name := range names[1:] {
		if ids[name] = create(name); i < maxRetiredNames-tombstoneSpace-2 && ids[name] != name {
			t.Fatalf("user %d has the id %s", i, ids[name])
		}
		if err := s.Remove(ctx, User, name); err != nil {
			t.Fatal(err)
		}
	}
	s.must()
	now := &s.other.now.Load().records
	trace, _ := find(now, record)
	others := slices.DeleteFunc(slices.Clone(now.Keys), func(k wire.S3Key) bool { return wire.IsRetired(k.AccessKey) })
	if len(others) != 3 || len(now.Keys) > 3+retiredRecords || len(about(&trace))+len(trace.Secret) > 4000 || s.other.Of("KEY").Account != "ann" || create(names[0]) != reborn {
		t.Errorf("%d records, one of %d bytes; ann is %s", len(now.Keys), len(about(&trace)), s.other.Of("KEY").Account)
	}
	for name, old := range ids {
		if id := readTraces(now).id(name); id == old || id == name {
			t.Errorf("%s would get the id %s again", name, id)
		}
	}
}

func TestDeletionsAtOnce(t *testing.T) {
	s := newSessions(t)
	var group sync.WaitGroup
	for i := range 10 {
		group.Go(func() {
			for round := range 2 {
				name := fmt.Sprint("u", i)
				e, err := s.Set(t.Context(), User, name, func(*Entry) {})
				if err = errors.Join(err, s.Remove(t.Context(), User, name)); err != nil || (e.ID == name) != (round == 0) {
					t.Errorf("round %d: %s, %v", round, e.ID, err)
				}
			}
		})
	}
	group.Wait()
}

func TestRecordLimit(t *testing.T) {
	s := newSessions(t)
	masters := s.Masters.(*fakeMasters)
	for i := len(masters.now.Keys); i < maxRecords-retiredRecords; i++ {
		masters.now.Keys = append(masters.now.Keys, wire.S3Key{AccessKey: fmt.Sprint("group/", i)})
	}
	if _, err := s.Create(t.Context(), "bo", []string{"Read"}); !errors.Is(err, client.ErrNoSpace) || !strings.Contains(err.Error(), "8,192") {
		t.Errorf("one more key: %v", err)
	}
	if err := errors.Join(s.createUser(), s.Remove(t.Context(), User, "ann"), s.createUser()); err != nil {
		t.Errorf("changes, and the use of records that were freed: %v", err)
	}
}

func TestSessionCacheIsBounded(t *testing.T) {
	s := newSessions(t)
	if _, err := s.issuer.Assume("KEY", Terms{Life: time.Hour, Policies: slices.Repeat([]string{"AmazonS3FullAccess"}, 11)}); err == nil {
		t.Error("a session has eleven policies")
	}
	one := `{"Effect":"Allow","Action":"s3:GetObject","Resource":"*"}`
	s.must(s.setPolicy("p", `{"Statement":[`+strings.Repeat(one+",", 50)+one+`]}`))
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	for range 800 { // each has a short token, and holds 100 KiB
		session, err := s.issuer.Assume("KEY", Terms{Life: time.Hour, Policies: slices.Repeat([]string{"p"}, MaxSessionPolicies)})
		if err = errors.Join(err, second(s.other.SessionSecret(session.AccessKey, session.Token))); err != nil {
			t.Fatal(err)
		}
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	if held, counted := int(after.HeapAlloc)-int(before.HeapAlloc), s.other.now.Load().sessions.bytes; held > counted+2<<20 || counted > maxCachedBytes {
		t.Errorf("%d bytes are held, and %d are counted", held, counted)
	}
}
