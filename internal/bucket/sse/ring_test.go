package sse

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/security/secret"
)

// ringOf returns the ring of a server whose secret file has these lines.
func ringOf(t *testing.T, s Settings, lines ...*secret.Secret) *Ring {
	t.Helper()
	var file *secret.Secret
	text := ""
	for _, line := range lines {
		text += line.Text() + "\n"
		file, _ = secret.Parse(text)
	}
	return NewRing(s, func() *secret.Secret { return file })
}

func is(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("%v, want %v", err, want)
	}
}

// wrapped draws a key, and returns a function that reports whether a ring opens it.
func wrapped(t *testing.T, r *Ring, c Choice) (opens func(*Ring) error) {
	t.Helper()
	key, envelope, err := r.NewKey(t.Context(), c)
	is(t, err, nil)
	return func(r *Ring) error {
		got, err := r.Open(t.Context(), c.Mode, envelope, time.Now())
		if err == nil && got.own != key.own {
			t.Error("another key came out")
		}
		return err
	}
}

// TestFirstUse: servers that begin together agree on one default key, and a server with another secret changes nothing.
func TestFirstUse(t *testing.T) {
	ctx, s, shared := t.Context(), memory.New(store.Options{}), secret.New()
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			if _, _, err := ringOf(t, s, shared).NewKey(ctx, Choice{Mode: S3}); err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()
	for want, r := range map[error]*Ring{ErrSecret: ringOf(t, s, secret.New()), ErrNoSecret: ringOf(t, s)} {
		_, _, err := r.NewKey(ctx, Choice{Mode: S3})
		for _, err := range []error{err, r.Create(ctx, "k"), r.Rotate(ctx, DefaultKey, false), r.Adopt(ctx)} {
			is(t, err, want)
		}
		running, stop := context.WithCancel(ctx)
		log := stopper{stop: stop}
		if r.Run(running, slog.New(slog.NewTextHandler(&log, nil))); !strings.Contains(log.String(), want.Error()) {
			t.Errorf("the start reports %q", &log)
		}
	}
	if list, err := ringOf(t, s, shared).List(ctx); err != nil || len(list) != 1 || len(list[0].Versions) != 1 {
		t.Errorf("%+v, %v", list, err)
	}
	lost := ringOf(t, s, secret.New())
	is(t, lost.Rotate(ctx, DefaultKey, true), nil)
	is(t, wrapped(t, lost, Choice{Mode: S3})(lost), nil)
}

// stopper is a log whose first line stops the server.
type stopper struct {
	bytes.Buffer
	stop func()
}

func (s *stopper) Write(p []byte) (int, error) {
	s.stop()
	return s.Buffer.Write(p)
}

func TestChangeOfSecret(t *testing.T) {
	ctx, s, older, newer := t.Context(), memory.New(store.Options{}), secret.New(), secret.New()
	behind, ahead := ringOf(t, s, older, newer), ringOf(t, s, newer, older)
	opens := wrapped(t, behind, Choice{Mode: S3})
	is(t, opens(ringOf(t, s, newer)), ErrSecret)
	is(t, errors.Join(ahead.Adopt(ctx), behind.Adopt(ctx), opens(ringOf(t, s, newer)), opens(ringOf(t, s, older))), nil)
	_, err := behind.Reseal(ctx, newer.ID())
	is(t, err, ErrOtherSecret)
	_, err = ahead.Reseal(ctx, newer.ID())
	is(t, errors.Join(err, opens(ringOf(t, s, newer))), nil)
	is(t, opens(ringOf(t, s, older)), ErrSecret)
}

func TestNamedKeys(t *testing.T) {
	ctx, s, shared, named := t.Context(), memory.New(store.Options{}), secret.New(), Choice{Mode: KMS, Key: "k"}
	r, other := ringOf(t, s, shared), ringOf(t, s, shared)
	_, _, err := other.NewKey(ctx, named)
	is(t, err, ErrNoKey)
	is(t, r.Create(ctx, "k"), nil)
	is(t, r.Create(ctx, "k"), ErrExists)
	is(t, r.Create(ctx, "a b"), ErrName)
	before := wrapped(t, other, named) // at once, although it has just read the ring
	is(t, r.Rotate(ctx, "k", false), nil)
	after := wrapped(t, r, named)
	is(t, errors.Join(before(r), after(other)), nil)
	saved, err := r.Export(ctx)
	is(t, err, nil)

	is(t, r.Delete(ctx, DefaultKey, nil), ErrDefault)
	is(t, r.Delete(ctx, "k", func() error { _, _, err := r.NewKey(ctx, named); return err }), ErrDeleting)
	wrapped(t, r, named)
	if r.Delete(ctx, "k", func() error { return other.Rotate(ctx, "k", false) }) == nil {
		t.Error("a key was deleted that was usable during the search")
	}
	is(t, errors.Join(r.Delete(ctx, "k", func() error { return nil }), r.Create(ctx, "k")), nil)
	is(t, after(r), ErrNoKey)

	// Another store has keys of the same names, and takes the saved keys only with their secret.
	s, own := memory.New(store.Options{}), secret.New()
	is(t, ringOf(t, s, own).Create(ctx, "k"), nil)
	kept := wrapped(t, ringOf(t, s, own), named)
	is(t, ringOf(t, s, own).Import(ctx, saved), ErrSecret)
	is(t, ringOf(t, s, own, shared).Import(ctx, saved), nil)
	r = ringOf(t, s, own)
	is(t, errors.Join(r.Import(ctx, saved), before(r), after(r), kept(r)), nil)
}

func TestKeyName(t *testing.T) {
	for id, want := range map[string]string{"": DefaultKey, "k": "k", "alias/k": "k", "alias/aws/s3": DefaultKey, "arn:aws:kms:k": "k",
		"arn:aws:kms:us-east-1:1:key/k": "k", "arn:aws:kms:us-east-1:1:alias/k": "k", "arn:aws:kms:": ""} {
		if got := KeyName(id); got != want {
			t.Errorf("%q names %q, want %q", id, got, want)
		}
	}
}

// TestFormats: every later release opens these bytes. They were made by another implementation, from filer/FORMAT.md.
func TestFormats(t *testing.T) {
	ctx, s := t.Context(), memory.New(store.Options{})
	raw := func(text string) []byte {
		b, err := hex.DecodeString(text)
		is(t, err, nil)
		return b
	}
	pinned, err := secret.Parse("weed-secret-1-aaaqeayeaudaocajbifqydiob4ibceqtcqkrmfyydenbwha5dypwgdonfe")
	is(t, err, nil)
	r := ringOf(t, s, pinned)
	is(t, r.Import(ctx, []byte(`{"format":1,"keys":[{"name":"default","versions":[{"id":"0102030405060708","created":"2026-01-01T00:00:00Z",`+
		`"sealed":["AQZPIE1sQLsNAQAAAAAAAAAAAAAAWGWx/XkfCM7mdSUFYvGi0WLNAMg/18oup7RCMopxvifVZlqUEJbst3pLZ/6IaOz7"]}]}]}`)), nil)
	key, err := r.Open(ctx, Customer, Envelope(raw("01010203040506070805000000000000000000000000000000dd65e75d8efe0c4afef0b3452b955cd4"+
		"6c8dda22ee94bf37bb5caf4c1e9e84b3e2e984f82676baf5f33905a68017fea8dc61592e88b2b2cde780f49ce3573c8f")), time.Now())
	is(t, err, nil)
	_, err = key.Unlock(&CustomerKey{8})
	is(t, err, ErrCustomerKeyWrong)
	key, err = key.Unlock(&CustomerKey{9})
	is(t, err, nil)
	content, err1 := decrypted(key, raw("1dcee9e1f7bde3565f8ec784406540d10a48fd56bf"), []Stream{{Size: 5, Salt: [SaltBytes]byte{7}}}, 0, 5)
	digests, err2 := key.OpenDigests(raw("050000000000000000000000000000002bb2bb39439eff76337550803094a5dc642e950e"), []byte("about"))
	if string(content) != "hello" || string(digests) != "sums" || key.MaskETag("x") != "76c7690bebf2f3780d9e540131fc2d1f" {
		t.Errorf("%q, %v; %q, %v; %s", content, err1, digests, err2, key.MaskETag("x"))
	}
}

func FuzzImport(f *testing.F) {
	f.Add([]byte(`{"format":1,"keys":[{"name":"k","versions":[{"id":"0102030405060708","sealed":["AQ=="]}]}]}`), "\x01")
	shared := secret.New()
	f.Fuzz(func(t *testing.T, text []byte, envelope string) {
		r := ringOf(t, memory.New(store.Options{}), shared)
		opens := wrapped(t, r, Choice{Mode: S3})
		_ = r.Import(t.Context(), text) // most are refused
		is(t, errors.Join(r.Refresh(t.Context()), opens(r)), nil)
		if _, err := r.Open(t.Context(), S3, Envelope(envelope), time.Now()); !IsLasting(err) {
			t.Fatal(err)
		}
	})
}
