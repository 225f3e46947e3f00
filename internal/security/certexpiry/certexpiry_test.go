package certexpiry

import (
	"crypto/x509"
	"os"
	"slices"
	"testing"
	"time"

	"weed/internal/test/testcert"
)

const day = 24 * time.Hour

var now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func TestIsDue(t *testing.T) {
	for _, c := range []struct {
		lifetime, left time.Duration
		due            bool
	}{
		{90 * day, 15 * day, false}, {90 * day, 13 * day, true}, {90 * day, -day, true},
		{6 * day, 2 * day, false}, {6 * day, day, true}, {time.Hour, -time.Second, true},
	} {
		if got := (Validity{NotBefore: now.Add(c.left - c.lifetime), NotAfter: now.Add(c.left)}).IsDue(now); got != c.due {
			t.Errorf("%v left of %v: due is %t", c.left, c.lifetime, got)
		}
	}
}

func TestChainEndsFirstAndAuthoritiesEndLast(t *testing.T) {
	chain := []*x509.Certificate{{NotAfter: now.Add(day)}, {NotAfter: now}, {NotAfter: now.Add(2 * day)}}
	if got := OfChain("chain", chain); len(got) != 1 || !got[0].NotAfter.Equal(now) {
		t.Errorf("a chain: %v", got)
	}
	var bundle []byte
	for _, end := range []time.Time{now, now.Add(2 * day), now.Add(day)} {
		cert, err := testcert.WriteValid(t.TempDir(), now.Add(-day), end)
		if err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(cert.Both) // with a block that is no certificate
		if err != nil {
			t.Fatal(err)
		}
		bundle = append(bundle, text...)
	}
	if got := OfAuthorities("bundle", bundle); len(got) != 1 || !got[0].NotAfter.Equal(now.Add(2*day)) {
		t.Errorf("a bundle: %v", got)
	}
	if got := slices.Concat(OfChain("none", nil), OfAuthorities("none", []byte("text"))); len(got) > 0 {
		t.Errorf("no certificates: %v", got)
	}
}

func TestSetFollowsItsSources(t *testing.T) {
	var s Set
	reloaded := Validity{Name: "a", NotAfter: now}
	s.Add(func() []Validity { return []Validity{{Name: "b", NotAfter: now.Add(day)}, reloaded} })
	s.Add(func() []Validity { return []Validity{reloaded} }) // a second port with the same file
	if all := s.All(); len(all) != 2 || all[0] != reloaded {
		t.Errorf("before the reload: %v", all)
	}
	reloaded.NotAfter = now.Add(2 * day)
	if all := s.All(); len(all) != 2 || all[1] != reloaded {
		t.Errorf("after the reload: %v", all)
	}
}
