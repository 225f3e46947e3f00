package keyring

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weed/client"
	"weed/internal/security/secret"
	"weed/s3/access"
)

// A reload must take effect at once and must respect revocations, also while the masters are down.
func TestReloadWithoutMasters(t *testing.T) {
	var own atomic.Pointer[access.Identities]
	configure := func(accessKeys ...string) {
		var list []string
		for _, key := range accessKeys {
			list = append(list, fmt.Sprintf(`{"name": "%s-user", "credentials": [{"accessKey": %[1]q, "secretKey": "secret"}], "actions": ["Admin"]}`, key))
		}
		identities, err := access.ReadIdentities(strings.NewReader(`{"identities": [` + strings.Join(list, ",") + `]}`))
		if err != nil {
			t.Fatal(err)
		}
		own.Store(identities)
	}
	masters := &fakeMasters{}
	configure("first")
	s := site{New(Config{Records: Records{Masters: masters, Secret: secret.New()}, CurrentOwn: own.Load}), t}
	configure("old")
	s.accepts("old", "first", "old") // no master has responded yet

	s.addUser("stored")
	s.addUser("revoked")
	s.deleteUser("revoked")
	session, err := s.Assume("old", Terms{Life: time.Hour})
	s.must(err)
	if _, err := s.SessionSecret(session.AccessKey, session.Token); err != nil { // this caches the session
		t.Fatal(err)
	}

	masters.away = client.ErrUnavailable
	configure("new", "revoked")
	s.accepts("new stored", "old", "new", "stored", "revoked")
	if _, err := s.SessionSecret(session.AccessKey, session.Token); err == nil {
		t.Error("a session outlives the removal of its key")
	}
}
