package sse

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"
	"testing/iotest"
)

func someKey(t testing.TB) *Key {
	t.Helper()
	key, err := (&Key{own: root{1}}).Unlock(nil)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// encrypted returns random contents of some sizes as streams.
func encrypted(t testing.TB, key *Key, sizes ...int) (plain, stored []byte, streams []Stream) {
	t.Helper()
	random := rand.NewChaCha8([32]byte{})
	for _, size := range sizes {
		content := make([]byte, size)
		_, _ = random.Read(content)
		e := key.Encrypt(iotest.DataErrReader(bytes.NewReader(content)), func(frame []byte) { plain = append(plain, frame...) })
		text, err := io.ReadAll(e)
		if err != nil || int64(len(text)) != StoredSize(int64(size)) || !bytes.HasSuffix(plain, content) {
			t.Fatalf("%d bytes became %d: %v", size, len(text), err)
		}
		stored, streams = append(stored, text...), append(streams, e.Finish())
	}
	return plain, stored, streams
}

func decrypted(key *Key, stored []byte, streams []Stream, start, length int) ([]byte, error) {
	r, err := key.Decrypt(streams, int64(start), int64(length), func(start, length int64) (io.ReadCloser, error) {
		return io.NopCloser(io.NewSectionReader(bytes.NewReader(stored), start, length)), nil
	})
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if start%2 == 0 {
		return io.ReadAll(r)
	}
	var out bytes.Buffer
	_, err = io.Copy(&out, r)
	return out.Bytes(), err
}

// TestRanges reads between all places next to the edge of a frame or a stream.
func TestRanges(t *testing.T) {
	key := someKey(t)
	plain, stored, streams := encrypted(t, key, 0, FrameBytes+1, 0, FrameBytes, 1, FrameBytes-1, 0)
	var places []int
	for _, edge := range []int{1, FrameBytes, 2*FrameBytes + 1, len(plain) - 1} {
		places = append(places, edge-1, edge, edge+1)
	}
	for i, start := range places {
		for _, end := range places[i:] {
			if got, err := decrypted(key, stored, streams, start, end-start); err != nil || !bytes.Equal(got, plain[start:end]) {
				t.Fatalf("from %d to %d: %d bytes, %v", start, end, len(got), err)
			}
		}
	}
}

func TestDamage(t *testing.T) {
	key := someKey(t)
	plain, stored, streams := encrypted(t, key, 2*FrameBytes+9)
	_, again, _ := encrypted(t, key, 2*FrameBytes+9) // as when a part is uploaded twice
	other, _ := (&Key{own: root{2}}).Unlock(nil)
	const frame = storedFrameBytes
	for name, damaged := range map[string][]byte{
		"frames are swapped":           bytes.Join([][]byte{stored[frame : 2*frame], stored[:frame], stored[2*frame:]}, nil),
		"a frame is of another upload": bytes.Join([][]byte{stored[:frame], again[frame : 2*frame], stored[2*frame:]}, nil),
		"the last frame is missing":    stored[:2*frame],
		"the last byte is missing":     stored[:len(stored)-1],
	} {
		if got, err := decrypted(key, damaged, streams, 0, len(plain)); !errors.Is(err, ErrDamaged) || !bytes.HasPrefix(plain, got) {
			t.Errorf("%s: %d bytes, %v", name, len(got), err)
		}
	}
	if got, err := decrypted(other, stored, streams, 0, 1); !errors.Is(err, ErrDamaged) {
		t.Errorf("another key: %x, %v", got, err)
	}
	if bytes.Equal(stored[:32], again[:32]) {
		t.Error("two streams have the same key and nonce")
	}
}

// TestCutOff: a content that breaks off does not become a shorter stream.
func TestCutOff(t *testing.T) {
	e := someKey(t).Encrypt(io.MultiReader(bytes.NewReader([]byte("some")), iotest.ErrReader(io.ErrUnexpectedEOF)), func([]byte) {})
	if got, err := io.ReadAll(e); len(got) > 0 || err != io.ErrUnexpectedEOF {
		t.Errorf("%x, %v", got, err)
	}
}

// FuzzFlip: a changed byte is an error, or outside the frames of the range.
func FuzzFlip(f *testing.F) {
	key := someKey(f)
	plain, stored, streams := encrypted(f, key, FrameBytes+5, 7)
	f.Add(uint32(storedFrameBytes-1), uint32(3), uint32(FrameBytes+4))
	f.Fuzz(func(t *testing.T, flipped, from, length uint32) {
		start := int(from) % len(plain)
		want := plain[start:min(start+int(length), len(plain))]
		damaged := bytes.Clone(stored)
		damaged[int(flipped)%len(stored)] ^= 1
		if got, err := decrypted(key, damaged, streams, start, len(want)); !bytes.HasPrefix(want, got) || err == nil && len(got) < len(want) {
			t.Fatalf("%d of %d bytes, %v", len(got), len(want), err)
		}
	})
}
