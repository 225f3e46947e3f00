package master

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"testing"

	"weed/client"
	"weed/internal/http/httpx"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/wire"
	"weed/master/internal/node"
)

func clientOf(t *testing.T, masters ...string) *client.Client {
	t.Helper()
	c, err := client.New(client.Config{Masters: masters})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// TestS3Keys asks a follower, which passes it on, for all that can be done with keys.
func TestS3Keys(t *testing.T) {
	t.Parallel()
	own := secret.New()
	masters := trio(t, func(c *Config) { c.Guard = &httpx.Guard{Trust: trust.New(own, trust.Recognised)} })
	c := holderOf(t, own, masters[1].cfg.Address)
	none, err := c.S3Keys(t.Context(), wire.S3Keys{})
	if err != nil || none.Cluster == "" || none.Revision != 0 || len(none.Keys) != 0 {
		t.Fatalf("%+v, %v", none, err)
	}
	key := wire.S3Key{AccessKey: "AK", Identity: "alice", Actions: []string{"Read"}, Secret: []byte("sealed"), CreatedSecond: 7}
	for range 2 { // the answer to the first may have been lost
		if err := c.PutS3Key(t.Context(), 0, key); err != nil {
			t.Fatal(err)
		}
	}
	other := key
	other.AccessKey = "OTHER"
	if err := c.PutS3Key(t.Context(), 0, other); !errors.Is(err, client.ErrS3KeysChanged) {
		t.Errorf("a second first key: %v", err)
	}
	other.Identity = "a\nb"
	if err := c.PutS3Key(t.Context(), 1, other); !errors.Is(err, client.ErrInvalid) {
		t.Errorf("a malformed key: %v", err)
	}
	one, err := c.S3Keys(t.Context(), none)
	if err != nil || one.Revision != 1 || len(one.Keys) != 1 || one.Keys[0].AccessKey != "AK" || string(one.Keys[0].Secret) != "sealed" {
		t.Fatalf("%+v, %v", one, err)
	}
	masters[2].get(wire.PathS3Keys+one.Query()).want(t, 200, `"revision":1}`) // and nothing else
	if err := c.RemoveS3Key(t.Context(), 0, "AK"); !errors.Is(err, client.ErrS3KeysChanged) {
		t.Errorf("removed for an old revision: %v", err)
	}
	for range 2 {
		if err := c.RemoveS3Key(t.Context(), 1, "AK"); err != nil {
			t.Error(err)
		}
	}
	if gone, err := c.S3Keys(t.Context(), one); err != nil || gone.Revision != 2 || len(gone.Keys) != 0 {
		t.Errorf("%+v, %v", gone, err)
	}
}

func holderOf(t *testing.T, s *secret.Secret, master string) *client.Client {
	t.Helper()
	c, err := client.New(client.Config{Masters: []string{master}, Trust: trust.New(s, trust.Required)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// missHandshake lets a handshake with a server fail, as happens on a busy machine. An optional secret then takes that server for an open one.
func missHandshake(t *testing.T, own *trust.Trust, address string) {
	if conn, err := own.Dial(t.Context(), new(net.Dialer), address, "no-such-protocol"); err == nil {
		conn.Close()
	}
}

// The leader sees only the follower that forwards a request, and a follower with an optional secret proves that secret for everybody.
func TestOpenStoreChangesKeysOnlyWithItsSecret(t *testing.T) {
	t.Parallel()
	own := secret.New()
	for name, guard := range map[string]func() *httpx.Guard{
		"no secret":   func() *httpx.Guard { return nil },
		"its own":     func() *httpx.Guard { return &httpx.Guard{Trust: trust.New(own, trust.Recognised)} },
		"an optional": func() *httpx.Guard { return &httpx.Guard{Trust: trust.New(own, trust.Optional)} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			masters := trio(t, func(c *Config) { c.Guard = guard() })
			masters[0].do("POST", wire.PathS3KeyPut, "application/json", "{").want(t, 400, "malformed")
			key := wire.S3Key{AccessKey: "AK", Identity: "alice", Secret: []byte("sealed"), Disabled: true}
			if err := clientOf(t, masters[1].cfg.Address).PutS3Key(t.Context(), 0, key); err != nil {
				t.Fatal("the first key:", err)
			}
			key.Disabled = false
			for _, m := range masters {
				stranger := clientOf(t, m.cfg.Address)
				for _, err := range []error{stranger.PutS3Key(t.Context(), 1, key), stranger.RemoveS3Key(t.Context(), 1, "AK")} {
					if err == nil || !strings.Contains(err.Error(), "needs the secret of the cluster") {
						t.Errorf("a change without the secret: %v", err)
					}
				}
			}
			if guard() == nil {
				return
			}
			follower := masters[2]
			follower.poll("the first key", func() bool { return follower.m.node.Machine.S3Keys().Revision > 0 })
			missHandshake(t, follower.cfg.Guard.Trust, masters[0].cfg.Address)
			if err := holderOf(t, own, masters[2].cfg.Address).PutS3Key(t.Context(), 1, key); err != nil {
				t.Error("a change with the secret:", err)
			}
		})
	}
}

func TestExposedStoreSaysSoOnceItHasKeys(t *testing.T) {
	f := start(t, func(c *Config) { c.Guard = &httpx.Guard{Exposed: true} })
	c := clientOf(t, f.cfg.Address)
	for keys, want := range []bool{false, true} {
		if o, err := c.Overview(t.Context()); err != nil || o.Exposed != want {
			t.Errorf("with %d keys, exposed is %v: %v", keys, o.Exposed, err)
		}
		f.get("/metrics").want(t, 200, fmt.Sprintln("weed_master_exposed", keys))
		if !want {
			if err := c.PutS3Key(t.Context(), 0, wire.S3Key{AccessKey: "AK", Identity: "alice", Secret: []byte("sealed")}); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// TestS3KeysNeedAllMasters: one that never said what it knows might go on with another state.
func TestS3KeysNeedAllMasters(t *testing.T) {
	t.Parallel()
	masters := trio(t)
	masters[2].stop()
	c := clientOf(t, masters[0].cfg.Address)
	err := c.PutS3Key(t.Context(), 0, wire.S3Key{AccessKey: "AK", Identity: "alice", Secret: []byte("sealed")})
	if err == nil || !strings.Contains(err.Error(), masters[2].cfg.Address) || !strings.Contains(err.Error(), "upgrade") {
		t.Fatal(err)
	}
	if revision := masters[0].m.node.Machine.S3Keys().Revision; revision != 0 {
		t.Errorf("revision %d", revision)
	}
}

func TestFirstReleaseJoinsUntilTheFirstKey(t *testing.T) {
	t.Parallel()
	leader := trio(t)[0]
	if err := leader.m.node.Lineage.Admit(0); err != nil {
		t.Error(err)
	}
	key := wire.S3Key{AccessKey: "AK", Identity: "alice", Secret: []byte("sealed")}
	if err := clientOf(t, leader.cfg.Address).PutS3Key(t.Context(), 0, key); err != nil {
		t.Fatal(err)
	}
	if err := leader.m.node.Lineage.Admit(0); !errors.Is(err, node.ErrLaterFormat) || leader.m.node.Lineage.Admit(1) != nil {
		t.Error(err)
	}
}

func TestS3KeysTravelAsChanges(t *testing.T) {
	t.Parallel()
	own := secret.New()
	address := trio(t, func(c *Config) { c.Guard = &httpx.Guard{Trust: trust.New(own, trust.Recognised)} })[1].cfg.Address
	writer, seldom := holderOf(t, own, address), holderOf(t, own, address)
	rng := rand.New(rand.NewPCG(1, 2))
	var all wire.S3KeysUpdate
	for i := range 60 {
		before, key := all, wire.S3Key{AccessKey: fmt.Sprint("K", rng.IntN(9)), Identity: "a", Secret: []byte{byte(i)}}
		var err error
		if rng.IntN(3) == 0 {
			err = writer.RemoveS3Key(t.Context(), before.Revision, key.AccessKey)
		} else {
			err = writer.PutS3Key(t.Context(), before.Revision, key)
		}
		var change wire.S3KeysUpdate
		all = wire.S3KeysUpdate{}
		err = errors.Join(err, writer.GetJSON(t.Context(), address, wire.PathS3Keys+before.Query()+"&history="+before.History, &change),
			writer.GetJSON(t.Context(), address, wire.PathS3Keys+before.Query()+"&history=another", &all))
		if err != nil || all.Partial || change.History == before.History && len(change.Keys)+len(change.Removed) != int(change.Revision-before.Revision) {
			t.Fatalf("one change is sent as %+v, and for another history as %+v: %v", change, all, err)
		}
		reader := writer
		if i%7 == 0 {
			reader = seldom
		}
		if got, err := reader.S3Keys(t.Context(), wire.S3Keys{}); err != nil || fmt.Sprint(got) != fmt.Sprint(all.S3Keys) {
			t.Fatalf("a client has %v, and the masters have %v: %v", got, all.S3Keys, err)
		}
	}
}
