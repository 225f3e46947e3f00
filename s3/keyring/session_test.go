package keyring

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/security/auth"
	"weed/internal/security/secret"
	"weed/internal/security/webid"
	"weed/s3/access"
	"weed/s3/s3err"
)

// sessions is a user with a key, and two gateways.
type sessions struct {
	t *testing.T
	*Records
	key           Key
	issuer, other *Ring
}

func newSessions(t *testing.T) *sessions {
	s := &sessions{t: t, Records: &Records{Masters: &fakeMasters{}, Secret: secret.New()}, key: Key{AccessKey: "KEY", Secret: "secret", Identity: "ann"}}
	cfg := Config{Records: *s.Records, Current: func() *secret.Secret { return s.Secret }}
	s.issuer, s.other = New(cfg), New(cfg)
	s.must(s.createUser())
	return s
}

func (s *sessions) createUser() error {
	_, err := s.Set(s.t.Context(), User, "ann", func(e *Entry) { e.Actions = []string{"Admin"} })
	return errors.Join(err, s.Import(s.t.Context(), s.key))
}

func (s *sessions) must(errs ...error) {
	s.t.Helper()
	if err := errors.Join(append(errs, s.issuer.refresh(s.t.Context()), s.other.refresh(s.t.Context()))...); err != nil {
		s.t.Fatal(err)
	}
}

func (s *sessions) assume(terms Terms) Session {
	s.t.Helper()
	terms.Life = time.Hour
	session, err := s.issuer.Assume("KEY", terms)
	s.must(err)
	return session
}

// check asks the other gateway, as S3 and as a filer do.
func (s *sessions) check(session Session, want error) {
	s.t.Helper()
	_, err := s.other.SessionSecret(session.AccessKey, session.Token)
	name := auth.WithToken(session.AccessKey, session.Token)
	known, _ := s.other.Knows(name, session.Secret)
	if wrong, _ := s.other.Knows(name, s.key.Secret); !errors.Is(err, want) || known != (want == nil) || wrong || known == (s.other.Of(name).Name == access.Anonymous) {
		s.t.Errorf("%v, known: %v, want %v", err, known, want)
	}
}

func second[T any](_ T, err error) error { return err }

func TestWhatEndsASession(t *testing.T) {
	for name, c := range map[string]struct {
		change func(s *sessions) []error
		want   error
	}{
		"other rights": {func(s *sessions) []error {
			return []error{second(s.Set(s.t.Context(), User, "ann", func(e *Entry) { *e = Entry{Kind: User, Name: "ann"} }))}
		}, nil},
		"a new secret is added": {func(s *sessions) []error {
			s.Secret, _ = secret.Parse(secret.New().Text() + "\n" + s.Secret.Text())
			return []error{second(s.Reseal(s.t.Context()))}
		}, nil},
		"key disabled and enabled": {func(s *sessions) []error {
			return []error{s.Disable(s.t.Context(), "KEY", true), s.Disable(s.t.Context(), "KEY", false)}
		}, s3err.InvalidToken},
		"user disabled and enabled": {func(s *sessions) []error {
			return []error{second(s.DisableUser(s.t.Context(), "ann", true)), second(s.DisableUser(s.t.Context(), "ann", false))}
		}, s3err.InvalidToken},
		"key deleted": {func(s *sessions) []error { return []error{s.Delete(s.t.Context(), "KEY")} }, s3err.InvalidToken},
		"user created again": {func(s *sessions) []error {
			return []error{s.Remove(s.t.Context(), User, "ann"), s.createUser()}
		}, s3err.InvalidToken},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSessions(t)
				session := s.assume(Terms{})
				s.check(session, nil)
				time.Sleep(time.Minute)
				s.must(c.change(s)...)
				if s.check(session, c.want); c.want == nil {
					time.Sleep(time.Hour)
					s.check(session, s3err.ExpiredToken)
				}
			})
		})
	}
}

func TestSessionOutsideOfBuckets(t *testing.T) {
	s := newSessions(t)
	wide, cut := s.assume(Terms{}), s.assume(Terms{Policy: []byte(`{"Statement": {"Effect": "Allow", "Action": "*", "Resource": "*"}}`)})
	if who := s.other.User(auth.WithToken(wide.AccessKey, wide.Token)); !who.May(auth.Write, "/docs") || who.May(auth.Administer, "") {
		t.Error("a temporary key must have its user's rights, except to administer")
	}
	if who := s.other.User(auth.WithToken(cut.AccessKey, cut.Token)); who.May(auth.Read, "/docs") || who.May(auth.WriteBlobs, "") {
		t.Error("a session policy must leave only buckets")
	}
	if _, err := s.issuer.Assume(auth.WithToken(wide.AccessKey, wide.Token), Terms{Life: time.Hour}); err == nil {
		t.Error("a temporary key got another one")
	}
}

func TestSessionEndsWithExpiringKey(t *testing.T) {
	s := newSessions(t)
	key, err := s.Issue(t.Context(), "ann", nil, time.Now().Add(time.Minute))
	s.must(err)
	if session, err := s.issuer.Assume(key.AccessKey, Terms{Life: time.Hour}); err != nil || session.Expires.After(key.Expires) {
		t.Errorf("%v, until %v", err, session.Expires)
	}
}

// Release 0.2.0 takes a record for a credential if it is a key or a user. It refuses one with an action that NewIdentity refuses.
func TestNewRecordsForOldServers(t *testing.T) {
	s, ctx := newSessions(t), t.Context()
	s.must(second(s.Set(ctx, Group, "g", func(*Entry) {})), second(s.DisableUser(ctx, "ann", true)),
		second(s.SetProvider(ctx, "ann", func(p *webid.Provider) { p.Issuer, p.ClientID = "https://a.test", "c" })),
		s.Map(ctx, Mapping{Provider: "ann", Group: "x", To: []string{"g"}}), second(s.Set(ctx, Note, "user/ann", func(e *Entry) { e.Document = []byte("{}") })))
	if _, found := s.other.Secret("KEY"); found {
		t.Error("the key of a disabled user counts")
	}
	for _, record := range s.other.now.Load().records.Keys {
		counts := isKey(record.AccessKey) || record.AccessKey == User.record(record.Identity)
		if counts != slices.Contains([]string{"KEY", "user/ann"}, record.AccessKey) {
			t.Errorf("%s counts: %v", record.AccessKey, counts)
		}
		if _, err := access.NewIdentity("ann", record.Actions); record.AccessKey == "user/ann" && (err == nil || s.open(&record).Secret != "") {
			t.Error("a disabled user would count")
		}
	}
	if err := s.Remove(ctx, Group, "g"); !errors.Is(err, ErrInUse) || !strings.Contains(err.Error(), "provider ann") {
		t.Errorf("deleting a mapped group: %v", err)
	}
}

func FuzzSession(f *testing.F) {
	f.Add(`{"Statement": [{"Effect": "Allow", "Action": "kms:*", "Resource": "*"}, {"Effect": "Allow", "Action": "*", "Resource": "*"}]}`, "AQ")
	f.Add(`{"Statement": [null, {"Effect": "Allow", "Action": []}]}`, "")
	f.Fuzz(func(t *testing.T, policy, token string) {
		s := newSessions(t)
		if session, err := s.issuer.Assume("KEY", Terms{Life: time.Hour, Policy: append([]byte{}, policy...)}); err == nil {
			s.check(session, nil)
			session.Token = token
			s.check(session, s3err.InvalidToken)
		}
	})
}
