package auth

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestWithin(t *testing.T) {
	for c, want := range map[[2]string]bool{
		{"/a", "/a"}: true, {"/a/b", "/a"}: true, {"/a/b", "/a/"}: true, {"/a", "/"}: true, {"/", "/"}: true,
		{"/ab", "/a"}: false, {"/", "/a"}: false, {"/a", "/a/b"}: false, {"", "/"}: false,
	} {
		if got := Within(c[0], c[1]); got != want {
			t.Errorf("%q within %q: %v", c[0], c[1], got)
		}
	}
}

func FuzzCredentials(f *testing.F) {
	f.Add("KEY", "se:cret")
	f.Add("", "")
	f.Fuzz(func(t *testing.T, key, secret string) {
		if strings.Contains(key, ":") {
			return
		}
		r := http.Request{Header: http.Header{}}
		r.SetBasicAuth(key, secret)
		if k, s, given := Credentials(r.Header.Get("Authorization")); k != key || s != secret || !given {
			t.Errorf("%q, %q, %v", k, s, given)
		}
		if _, _, given := Credentials("Bearer " + key); given {
			t.Error("a token is taken for a key")
		}
	})
}

func TestBrake(t *testing.T) {
	b, now := NewBrake(), time.Unix(1e9, 0)
	from := netip.MustParseAddr("2001:db8::1")
	want := map[int]time.Duration{1: 0, 10: 0, 11: 100 * time.Millisecond, 20: time.Second, 100: 2 * time.Second}
	for n := 1; n <= 100; n++ {
		from = from.Next() // of the same network
		got := b.Failed(from, now)
		if wait, checked := want[n]; checked && got != wait {
			t.Errorf("wrong login %d waits for %v, want %v", n, got, wait)
		}
	}
	if got := b.Failed(from, now.Add(2*time.Minute)); got != 0 {
		t.Errorf("after a pause: %v", got)
	}
}
