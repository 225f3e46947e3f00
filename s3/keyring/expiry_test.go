package keyring

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/security/secret"
	"weed/s3/access"
)

func TestKeyExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		masters := &fakeMasters{}
		records := Records{Masters: masters, Secret: secret.New()}
		key, err := records.Issue(t.Context(), "app", []string{"Read:photos"}, time.Now().Add(time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		ring := New(Config{Records: records})
		if err := ring.refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, valid := range []bool{true, false} { // without a refresh: the masters may be down at that time
			_, signs := ring.Secret(key.AccessKey)
			known, _ := ring.Knows(key.AccessKey, key.Secret)
			if who := ring.Of(key.AccessKey).Name; signs != valid || known != valid || (who == "app") != valid {
				t.Errorf("valid %v: signs %v, logs in %v, is %s", valid, signs, known, who)
			}
			time.Sleep(time.Hour)
		}
		if all, _ := records.List(t.Context()); !all[0].Expired() || !slices.Equal(all[0].Actions, []string{"Read:photos"}) {
			t.Errorf("%+v", all[0])
		}
		stored := &masters.now.Keys[0]
		if _, err := access.NewIdentity("app", stored.Actions); err == nil {
			t.Error("an older release would accept the key for ever")
		}
		stored.Actions = stored.Actions[:1]
		if records.open(stored).Err == nil {
			t.Error("the expiry can be removed without the secret")
		}
	})
}

func TestIssueKeepsUsersAndKeysApart(t *testing.T) {
	records := Records{Masters: &fakeMasters{}, Secret: secret.New()}
	setUser := func() {
		if _, err := records.Set(t.Context(), User, "boss", func(e *Entry) { e.Actions = []string{"Admin"} }); err != nil {
			t.Fatal(err)
		}
	}
	setUser()
	for name, actions := range map[string][]string{"boss": {"Read"}, "nobody": nil, "anonymous": {"Read"}, "a b": {"Read"}, "app": {"Fly"}} {
		if _, err := records.Issue(t.Context(), name, actions, time.Time{}); err == nil {
			t.Errorf("%s got a key with %v", name, actions)
		}
	}
	if _, err := records.Issue(t.Context(), "boss", nil, time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	setUser() // an expiry is no right of the key's own
}
