package envelope

import (
	"bytes"
	"context"
	"errors"
	"testing"
)

func TestOpen(t *testing.T) {
	o, text := NewOpener(), bytes.Repeat([]byte("long "), 5000)
	for _, algorithm := range []byte{argon2AES, argon2ChaCha, pbkdf2AES} {
		body, err := seal(algorithm, "secret", text)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := o.Open(t.Context(), "secret", body); err != nil || !bytes.Equal(got, text) {
			t.Errorf("algorithm %d: %v", algorithm, err)
		}
	}
	body, _ := Seal("secret", text)
	if _, err := o.Open(t.Context(), "other", body); !errors.Is(err, ErrInvalid) {
		t.Errorf("another secret: %v", err)
	}
	if _, err := o.Open(t.Context(), "secret", body[:headerBytes+16<<10+tagBytes]); !errors.Is(err, ErrInvalid) {
		t.Errorf("only the first fragment: %v", err)
	}
}

func TestOneArgon2AtATime(t *testing.T) {
	o := NewOpener()
	o.turn <- struct{}{}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := o.Open(ctx, "secret", make([]byte, 100)); !errors.Is(err, context.Canceled) {
		t.Errorf("it has not waited: %v", err)
	}
	if _, err := o.SealWithArgon2(ctx, "secret", nil); !errors.Is(err, context.Canceled) {
		t.Errorf("sealing has not waited: %v", err)
	}
}

func FuzzOpen(f *testing.F) {
	body, _ := Seal("secret", []byte("text"))
	f.Add(body)
	f.Add(body[:headerBytes])
	o := NewOpener()
	f.Fuzz(func(t *testing.T, body []byte) {
		if text, err := o.Open(t.Context(), "secret", body); !errors.Is(err, ErrInvalid) && string(text) != "text" {
			t.Errorf("%q, %v", text, err)
		}
	})
}
