package keyring

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/security/secret"
	"weed/internal/wire"
)

func TestFieldsOfALaterRelease(t *testing.T) {
	ctx, masters := t.Context(), &fakeMasters{}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	r := Records{Masters: masters, Secret: secret.New()}
	// write stores the user alice and her key as a later release would.
	write := func(field string) {
		for _, k := range []Key{{AccessKey: "user/alice", Actions: []string{"Read"}}, {AccessKey: "KEY", Secret: "s", Expires: time.Now().Add(time.Hour)}} {
			k.Identity, k.Created, k.fields = "alice", time.Now(), []string{field}
			must(r.change(ctx, func(now *wire.S3Keys) error { return r.put(ctx, now, k) }))
		}
	}
	accepted := func() bool {
		ring := New(Config{Records: r})
		ring.Refresh(ctx)
		_, found := ring.Secret("KEY")
		return found
	}

	const optional = optionalMark + "description=a b"
	write(optional)
	must(r.Disable(ctx, "KEY", true))
	must(r.Disable(ctx, "KEY", false))
	user, err := r.Set(ctx, User, "alice", func(e *Entry) { *e = Entry{Kind: User, Name: "alice", Actions: append(e.Actions, "List")} })
	must(err)
	must(r.Import(ctx, Key{AccessKey: "KEY", Identity: "alice", Secret: "t", Expires: time.Now().Add(time.Hour)}))
	r.Secret, err = secret.Parse(secret.New().Text() + "\n" + r.Secret.Text())
	must(err)
	if changed, err := r.Reseal(ctx); changed != 2 || err != nil {
		t.Fatalf("resealed %d, %v", changed, err)
	}
	for _, k := range masters.now.Keys {
		if !slices.Contains(k.Actions, optional) {
			t.Errorf("%s has lost its field: %q", k.AccessKey, k.Actions)
		}
	}
	if keys, err := r.List(ctx); err != nil || !accepted() || len(keys[0].Actions) > 0 || keys[0].Expires.IsZero() || !slices.Equal(user.Actions, []string{"Read", "List"}) {
		t.Errorf("the field is not skipped: %+v, %+v, %v", keys, user, err)
	}

	write(requiredMark + "zone=b")
	_, err = r.Set(ctx, User, "alice", func(*Entry) {})
	if imported := r.Import(ctx, Key{AccessKey: "KEY", Identity: "alice", Secret: "t"}); accepted() || !errors.Is(err, errLaterRelease) || !errors.Is(imported, errLaterRelease) {
		t.Errorf("with a required field: accepted %v, %v, %v", accepted(), err, imported)
	}
}

func FuzzCutFields(f *testing.F) {
	f.Add("Read,optional/a=b,required/c,expires/1")
	f.Fuzz(func(t *testing.T, list string) {
		stored := strings.Split(list, ",")
		actions, fields, err := cutFields(stored)
		if len(actions)+len(fields) != len(stored) || slices.ContainsFunc(actions, isField) || (err != nil) != strings.Contains(","+list, ","+requiredMark) {
			t.Errorf("%q and %q, %v", actions, fields, err)
		}
	})
}
