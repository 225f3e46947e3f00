package unpack

import (
	"bytes"
	"encoding/gob"
	"errors"
	"strings"
	"testing"
)

type withMap struct{ Settings map[string]string }

func encodedWithMap() *bytes.Buffer {
	var b bytes.Buffer
	gob.NewEncoder(&b).Encode(withMap{map[string]string{"a": "b"}})
	return &b
}

func TestOwnGob(t *testing.T) {
	b := encodedWithMap()
	b.WriteString("content")
	var got withMap
	if err := OwnGob(b, &got); err != nil || got.Settings["a"] != "b" || b.String() != "content" {
		t.Errorf("got %v, %v, and %q is left", got, err, b)
	}
	if err := OwnGob(strings.NewReader("\xfc\x04\x00\x00\x00"), &got); !errors.Is(err, ErrTooLarge) {
		t.Errorf("a message of 64 MiB: %v", err)
	}
	if err := OwnGob(strings.NewReader(strings.Repeat("a", 1<<20)), &got); !errors.Is(err, ErrTooLarge) {
		t.Errorf("types without an end: %v", err)
	}
}

func FuzzOwnGob(f *testing.F) {
	f.Add(encodedWithMap().Bytes())
	f.Fuzz(func(_ *testing.T, message []byte) { OwnGob(bytes.NewReader(message), new(struct{ Name string })) })
}
