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

func TestAnyWindowIsComputedAndVerified(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 200 {
		k := 2 + rng.IntN(5)
		l := stripe.Layout{Scheme: erasure.Scheme{Data: k, Parity: 1 + rng.IntN(2)}, First: 1, Bytes: k*(2+rng.IntN(7))<<15 - k + rng.IntN(3*k)}
		written, fragments := encoded(t, l)
		h, err := stripe.Texts{Stripe: written.Text(9), Blocks: written.BlocksText(9)}.Parse(9)
		if err != nil || h != written {
			t.Fatalf("%+v has another header: %v", l, err)
		}
		wanted := rng.IntN(k)
		size := l.FragmentBytes(wanted)
		offset := []int{rng.IntN(size), size - 1, size - 1 - rng.IntN(k)}[rng.IntN(3)]
		length := 1 + rng.IntN(size-offset)
		w := l.Around(offset, length)
		compute := func() ([]byte, error) {
			readers := make([]io.Reader, l.Shards())
			for i := range k + 1 {
				if i != wanted {
					readers[i] = bytes.NewReader(fragments[i][w.From:][:l.StoredBytes(i, w)])
				}
			}
			return h.Stream(readers, wanted, w, bytes.Repeat([]byte{7}, l.StreamBytes(w)))
		}
		got, err := compute()
		if err != nil || !h.Verifies(w) || len(got) >= length+2*stripe.BlockBytes+k || !bytes.Equal(got[offset-w.From:][:length], fragments[wanted][offset:][:length]) {
			t.Fatalf("%+v: %d bytes at %d of fragment %d, in %v: %v", l, length, offset, wanted, w, err)
		}
		fragments[k][w.From+rng.IntN(w.To-w.From)]++
		if _, err := compute(); !errors.Is(err, erasure.ErrDamaged) {
			t.Fatalf("%+v: damage in %v: %v", l, w, err)
		}
	}
}

var storedTexts = stripe.Texts{Stripe: "AQIBAAAAEQAEk-EhZ6uSyxNvG0gu70Jqa2Xq", Blocks: "hSfWugH7024LNpeK2HsO474gltaNgBzHn5aQLw"}

func TestStoredBlocks(t *testing.T) {
	h, _ := encoded(t, stripe.Layout{Scheme: erasure.Scheme{Data: 2, Parity: 1}, First: 17, Bytes: 300_001})
	if got, err := storedTexts.Parse(9); err != nil || got != h {
		t.Fatalf("%s %s : %v", h.Text(9), h.BlocksText(9), err)
	}
	h.Sums[0]++
	if got, err := (stripe.Texts{Stripe: h.Text(9), Blocks: storedTexts.Blocks}).Parse(9); err != nil || got.Verifies(h.Around(0, 1)) {
		t.Errorf("the blocks of another stripe are accepted: %v", err)
	}
}

func FuzzParseBlocks(f *testing.F) {
	for i := range len(storedTexts.Blocks) {
		f.Add(storedTexts.Blocks[:i])
		f.Add(storedTexts.Blocks[:i] + "A" + storedTexts.Blocks[i+1:])
	}
	f.Fuzz(func(t *testing.T, text string) {
		h, err := stripe.Texts{Stripe: storedTexts.Stripe, Blocks: text}.Parse(9)
		if got := h.BlocksText(9); err != nil || got != "" && got != storedTexts.Blocks {
			t.Errorf("%q: %v", got, err)
		}
	})
}
