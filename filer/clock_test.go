package filer

import (
	"testing"
	"time"

	"weed/filer/internal/fakecluster"
	"weed/internal/cluster/trustedtime"
	"weed/internal/wire"
)

func TestAFilerWhoseClockIsAhead(t *testing.T) {
	trusted, truth := trustedtime.New(), time.Now().AddDate(-10, 0, 0)
	x := startWith(t, fakecluster.New(t, 2), newStore(t), func(d *Deps) { d.Keys, d.Clock = testKeys{}, trusted })
	x.want(201, "PUT", "/log?ttl=1h", "first")
	x.clock.pass(2 * time.Hour)
	trusted.Follow(wire.TrustedTime{Time: truth.UnixMilli(), Since: 1}, time.Now())

	x.want(201, "PUT", "/log?op=append", " second")
	if got := x.want(200, "GET", "/log", ""); got.body != "first second" {
		t.Errorf("an append has left %q", got.body)
	}
	x.plant("1,fe0000000001", truth)
	if r, _ := x.verify("fix=true&graceSeconds=86400"); r.Young != 1 || r.Queued != 0 {
		t.Errorf("a chunk that is young by the trusted time: %+v", r)
	}
}

func TestAnOpenUploadExpires(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/eternal", "x")
	if found, err := hasExpiring(t.Context(), x.store); found || err != nil {
		t.Errorf("without an upload: %v, %v", found, err)
	}
	x.want(201, "POST", "/.tus/open", "", "Tus-Resumable", "1.0.0", "Upload-Length", "5")
	if found, err := hasExpiring(t.Context(), x.store); !found || err != nil {
		t.Errorf("with an upload: %v, %v", found, err)
	}
}
