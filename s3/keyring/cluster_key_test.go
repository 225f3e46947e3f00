package keyring

import (
	"testing"

	"weed/internal/security/auth"
	"weed/internal/security/secret"
)

// The key of each accepted secret may do everything. The key of another secret may do nothing.
func TestClusterKey(t *testing.T) {
	first, second, foreign := secret.New(), secret.New(), secret.New()
	both, err := secret.Parse(first.Text() + "\n" + second.Text())
	if err != nil {
		t.Fatal(err)
	}
	r := New(Config{Records: Records{Masters: &fakeMasters{}, Secret: both}})
	for s, want := range map[*secret.Secret]bool{first: true, second: true, foreign: false} {
		key := ClusterKey(s)
		got, found := r.Secret(key.AccessKey)
		if admin := r.Of(key.AccessKey).May(auth.Administer, ""); found != want || (got == key.Secret) != want || admin != want {
			t.Errorf("%s: found %v, administrator %v; want %v", key.AccessKey, found, admin, want)
		}
	}
}
