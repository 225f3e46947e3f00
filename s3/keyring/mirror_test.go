package keyring

import (
	"errors"
	"testing"

	"weed/internal/security/auth"
	"weed/internal/security/secret"
	"weed/internal/wire"
	"weed/s3/access"
	"weed/s3/request"
)

func TestMirroredUsersOnlyReachMirrors(t *testing.T) {
	ctx, own := t.Context(), access.NewIdentities()
	home := New(Config{Records: Records{Masters: &fakeMasters{}, Secret: secret.New()}})
	mirror := New(Config{Records: Records{Masters: &fakeMasters{}, Secret: secret.New()}, Own: own})
	mirror.Confine(func(site, bucket string) bool { return site == "a" && bucket == "photos" })
	user := func(r *Ring, name string, groups ...string) Key {
		_, err1 := r.Records().Update(ctx, User, name, func(e *Entry, _ bool) error { e.Actions, e.Groups = []string{"Admin"}, groups; return nil })
		key, err2 := r.Records().KeyFor(ctx, name, false)
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		return key
	}
	follow := func() {
		shared, err1 := home.Share(ctx)
		_, err2 := mirror.Follow(ctx, "a", shared, false, false)
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
	}
	want := func(when string, k Key, known, inMirror, elsewhere bool) {
		t.Helper()
		secret, found := mirror.Secret(k.AccessKey)
		who := mirror.Of(k.AccessKey)
		may := func(bucket string) bool { return access.Allowed(who.Temporary(), nil, request.GetObject, bucket, "k") }
		beyond := may("private") || who.May(auth.Administer, "") || who.Administers("photos")
		if (found && secret == k.Secret) != known || known && (may("photos") != inMirror || beyond != elsewhere) {
			t.Errorf("%s: %s is known: %v, reads the mirror: %v, does more: %v", when, k.Identity, found, may("photos"), beyond)
		}
	}
	if _, err := home.Records().Update(ctx, Group, "staff", func(*Entry, bool) error { return nil }); err != nil {
		t.Fatal(err)
	}
	alice, gone, theirBob, ourBob, configured := user(home, "alice", "staff"), user(home, "gone"), user(home, "bob"), user(mirror, "bob"), user(home, "carol")
	root, err := home.Records().Create(ctx, access.Root, []string{"Admin"})
	if err = errors.Join(err, own.AddAdmin(configured.AccessKey, "another secret")); err != nil {
		t.Fatal(err)
	}
	follow()
	want("mirrored", alice, true, true, false)
	want("mirrored", gone, true, true, false)
	want("local", ourBob, true, true, true)
	for _, k := range []Key{theirBob, configured, root} {
		want("skipped", k, false, false, false)
	}
	member := user(mirror, "dave", "staff")
	if err := home.Records().Remove(ctx, User, "gone"); err != nil {
		t.Fatal(err)
	}
	follow()
	want("deleted", gone, false, false, false)
	want("in a mirrored group", member, true, true, false)
	if err := mirror.Adopt(ctx, "a"); err != nil {
		t.Fatal(err)
	}
	want("promoted", alice, true, true, true)
}

func TestSharedTracesFollowTheUsers(t *testing.T) {
	shared := []wire.S3Key{{AccessKey: "user/a"}, {AccessKey: "user/b"}, {AccessKey: "user/c"}, {AccessKey: traceName(7)}}
	if records, theirs := cutTraces(shared); len(records) != 3 || len(theirs) != 1 {
		t.Errorf("the records are %v, and the traces %v", records, theirs)
	}
}
