package keyring

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weed/client"
	"weed/internal/security/auth"
	"weed/internal/security/secret"
	"weed/s3/access"
	"weed/s3/request"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withUser returns records with the user app, which has a group and through that a policy, and a key of it.
func withUser(t *testing.T) (Records, Key) {
	r := Records{Masters: new(fakeMasters), Secret: secret.New()}
	for _, e := range []Entry{
		{Kind: Policy, Name: "keep", Document: []byte("\ufeff" + `{"Statement": [
			{"Effect": "Deny", "Action": "s3:DeleteObject", "Resource": "arn:aws:s3:::photos/old/*"},
			{"Effect": "Allow", "Action": "s3:*", "Resource": ["arn:aws:s3:::tmp-*"]}]}`)},
		{Kind: Group, Name: "staff", Actions: []string{"Read:/docs/*", "Write:photos"}, Policies: []string{"keep"}},
		{Kind: User, Name: "app", Actions: []string{"Admin:/home/app", "List", "ReadBlobs"}, Groups: []string{"staff"}},
	} {
		_, err := r.Set(t.Context(), e.Kind, e.Name, func(now *Entry) { *now = e })
		must(t, err)
	}
	key, err := r.KeyFor(t.Context(), "app", false)
	must(t, err)
	return r, key
}

func ringOf(t *testing.T, r Records) *Ring {
	ring := New(Config{Records: r})
	must(t, ring.refresh(t.Context()))
	return ring
}

func logsIn(users auth.Users, k Key) bool {
	known, _ := users.Knows(k.AccessKey, k.Secret)
	return known
}

func TestRightsOfAUser(t *testing.T) {
	r, key := withUser(t)
	ring := ringOf(t, r)
	for _, who := range []*access.Identity{ring.Of(key.AccessKey), ring.Of(auth.UserKey("app"))} {
		for _, c := range []struct {
			right auth.Right
			path  string
			want  bool
		}{
			{auth.Read, "/docs/a", true}, {auth.Write, "/docs/a", false}, {auth.List, "/docs", false}, {auth.Write, "/home/app", true},
			{auth.Read, "/home/apple", false}, {auth.ReadBlobs, "", true}, {auth.WriteBlobs, "", false}, {auth.Administer, "", false},
		} {
			if who.May(c.right, c.path) != c.want {
				t.Errorf("%+v is wrong", c)
			}
		}
		for asked, want := range map[string]bool{
			"DeleteObject photos/new": true, "DeleteObject photos/old/a": false, "GetObject photos/a": false, "GetObject tmp-1/a": true,
			"CreateBucket tmp-1": true, "CreateBucket other": false, "PutBucketPolicy tmp-1": false,
		} {
			op, rest, _ := strings.Cut(asked, " ")
			bucket, name, _ := strings.Cut(rest, "/")
			if access.Allowed(who, nil, request.Operation(op), bucket, name) != want {
				t.Errorf("%s: want %v", asked, want)
			}
		}
	}
	if _, signs := ring.Secret("user/app"); signs || logsIn(ring, Key{AccessKey: "user/app"}) {
		t.Error("the record of a user is taken for a key")
	}
}

func TestHashedKey(t *testing.T) {
	r, _ := withUser(t)
	key, err := r.KeyFor(t.Context(), "app", true)
	must(t, err)
	ring := ringOf(t, r)
	if _, signs := ring.Secret(key.AccessKey); signs || !logsIn(ring, key) || logsIn(ring, Key{AccessKey: key.AccessKey}) {
		t.Error("it is to log in with its secret, and sign nothing")
	}
}

// Without the secret records can be changed or removed at the masters. That gives nobody more rights.
func TestNobodyRaisesRights(t *testing.T) {
	for name, tamper := range map[string]func(*fakeMasters){
		"more actions":         func(m *fakeMasters) { m.now.Keys[2].Actions = []string{"Admin"} },
		"another user":         func(m *fakeMasters) { m.now.Keys[3].Identity = "root" },
		"a policy that denies": func(m *fakeMasters) { m.now.Keys = m.now.Keys[1:] },
	} {
		r, key := withUser(t)
		tamper(r.Masters.(*fakeMasters))
		if logsIn(ringOf(t, r), key) {
			t.Errorf("%s: the key is accepted", name)
		}
	}
}

func TestReferences(t *testing.T) {
	r, _ := withUser(t)
	_, missing := r.Set(t.Context(), User, "b", func(e *Entry) { e.Groups = []string{"stuff"} })
	_, _ = r.Create(t.Context(), "root", []string{"Admin"})
	_, taken := r.Set(t.Context(), User, "root", func(*Entry) {})
	for want, err := range map[string]error{"rights of its own": taken, "there is no group stuff": missing, "the group staff has this policy": r.Remove(t.Context(), Policy, "keep")} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	must(t, r.Remove(t.Context(), User, "app"))
	if keys, err := r.List(t.Context()); len(keys) != 1 || err != nil {
		t.Errorf("keys of a deleted user: %v, %v", keys, err)
	}
}

func TestReseal(t *testing.T) {
	r, key := withUser(t)
	off, err := r.KeyFor(t.Context(), "app", false)
	must(t, errors.Join(err, r.Disable(t.Context(), off.AccessKey, true)))
	current, next := r.Secret, secret.New()
	ring := New(Config{Records: r, Current: func() *secret.Secret { return current }})
	r.Secret, err = secret.Parse(next.Text() + "\n" + current.Text())
	must(t, err)
	if n, err := r.Reseal(t.Context()); n != 5 || err != nil {
		t.Fatalf("%d, %v", n, err)
	}
	for _, current = range []*secret.Secret{current, next} {
		must(t, ring.refresh(t.Context()))
		if logsIn(ring, key) != (current == next) || logsIn(ring, off) {
			t.Errorf("with the new secret: %v", current == next)
		}
	}
}

func TestOnDemand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, key := withUser(t)
		if _, err := New(Config{Records: r}).Knows("WHO", "x"); !errors.Is(err, client.ErrUnavailable) {
			t.Errorf("an unknown key before the masters were heard: %v", err)
		}
		masters, users := r.Masters.(*fakeMasters), NewOnDemand(Config{Records: r})
		for _, step := range []struct {
			name  string
			do    func()
			after time.Duration
			want  bool
		}{
			{"at first", func() {}, 0, true},
			{"during an election", func() { masters.goAway(client.ErrUnavailable) }, 10 * time.Second, true},
			{"long without masters", func() {}, time.Hour, false},
			{"with masters", func() { masters.goAway(nil) }, time.Second, true},
			{"deleted", func() { must(t, r.Delete(t.Context(), key.AccessKey)) }, time.Second, false},
		} {
			step.do()
			time.Sleep(step.after)
			if logsIn(users, key) != step.want {
				t.Errorf("%s: want %v", step.name, step.want)
			}
		}
	})
}
