package stripe_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
)

// encoded returns a random stripe, from a buffer that has been used before.
func encoded(t *testing.T, l stripe.Layout) (stripe.Header, [][]byte) {
	t.Helper()
	buf := make([]byte, l.BufferBytes())
	_, _ = rand.NewChaCha8([32]byte{byte(l.Bytes)}).Read(buf)
	data, fragments := bytes.Clone(buf[:l.Bytes]), l.Split(buf)
	h, err := l.Encode(fragments)
	if err != nil || !bytes.Equal(bytes.Join(fragments[:l.Data], nil), data) {
		t.Fatalf("the pieces of %+v are not its data: %v", l, err)
	}
	return h, fragments
}

// only returns copies and readers of some fragments.
func only(fragments [][]byte, positions []int) ([][]byte, []io.Reader) {
	copies, readers := make([][]byte, len(fragments)), make([]io.Reader, len(fragments))
	for _, i := range positions {
		copies[i], readers[i] = bytes.Clone(fragments[i]), bytes.NewReader(fragments[i])
	}
	return copies, readers
}

func TestAnyKFragmentsGiveTheOthers(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		k := 2 + rng.IntN(9)
		l := stripe.Layout{Scheme: erasure.Scheme{Data: k, Parity: 1 + rng.IntN(k)}, First: 1, Bytes: k*(1+rng.IntN(3))<<15 - k + rng.IntN(3*k)}
		h, fragments := encoded(t, l)
		order := rng.Perm(l.Shards())
		copies, readers := only(fragments, order[:k])
		wanted := order[k]
		if err := h.Compute(copies, wanted); err != nil || !bytes.Equal(copies[wanted], fragments[wanted]) {
			t.Fatalf("%+v: fragment %d from %v: %v", l, wanted, order[:k], err)
		}
		if wanted < k {
			if got, err := h.Stream(readers, wanted, l.Whole(), bytes.Repeat([]byte{7}, l.StreamBytes(l.Whole()))); err != nil || !bytes.Equal(got, fragments[wanted]) {
				t.Fatalf("%+v: fragment %d from streams of %v: %v", l, wanted, order[:k], err)
			}
		}
		if copies, _ = only(fragments, order[1:k]); !errors.Is(h.Compute(copies, wanted), stripe.ErrTooFew) {
			t.Fatalf("%+v: %d fragments were enough", l, k-1)
		}
	}
}

func TestWrongBytesAreNeverComputed(t *testing.T) {
	h, fragments := encoded(t, stripe.Layout{Scheme: erasure.Scheme{Data: 2, Parity: 1}, First: 1, Bytes: 1001})
	other := h // as if the parity had been computed from other data
	other.Sums[0]++
	_, readers := only(fragments, []int{1, 2})
	if got, err := other.Stream(readers, 0, h.Whole(), make([]byte, h.StreamBytes(h.Whole()))); !errors.Is(err, erasure.ErrDamaged) || got != nil {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	fragments[2][5]++
	copies, readers := only(fragments, []int{1, 2})
	if err := h.Compute(copies, 0); !errors.Is(err, erasure.ErrDamaged) || len(copies[0]) > 0 {
		t.Errorf("%d bytes, %v", len(copies[0]), err)
	}
	_, err := h.Stream(readers, 0, h.Whole(), make([]byte, h.StreamBytes(h.Whole())))
	if bad, ok := errors.AsType[*stripe.SiblingError](err); !ok || bad.Position != 2 {
		t.Errorf("the wrong sibling is not named: %v", err)
	}
}

// The text has the checksums of the parity, so it also fixes the matrix.
const storedHeader = "AQYCAAAAEQAAA-ky7yj8shwpru1hOQTcqTZenQEk3taaJXsjnzhStR8kxuFaiMg"

func TestStoredHeader(t *testing.T) {
	h, _ := encoded(t, stripe.Layout{Scheme: erasure.Scheme{Data: 6, Parity: 2}, First: 17, Bytes: 1001})
	if got, err := stripe.ParseHeader(storedHeader, 9); err != nil || got != h || h.Text(9) != storedHeader {
		t.Fatalf("%s: %v", h.Text(9), err)
	}
	if _, err := stripe.ParseHeader(storedHeader, 10); !errors.Is(err, stripe.ErrHeader) {
		t.Errorf("the header of another key: %v", err)
	}
}

func FuzzParseHeader(f *testing.F) {
	for i := range len(storedHeader) {
		f.Add(storedHeader[:i+1])
	}
	f.Fuzz(func(t *testing.T, text string) {
		h, err := stripe.ParseHeader(text, 9)
		if err != nil {
			return
		}
		if again, err := stripe.ParseHeader(h.Text(9), 9); err != nil || again != h || h.FragmentBytes(h.Data-1) <= 0 {
			t.Errorf("%+v came back as %+v: %v", h, again, err)
		}
	})
}
