package filer

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"weed/filer/internal/tree"
	"weed/filer/store/storetest/memory"
)

// endlessLine arrives in small pieces, as over a slow network, until its context ends.
type endlessLine struct{ ctx context.Context }

func (r endlessLine) Read(p []byte) (int, error) {
	return copy(p, strings.Repeat("a", 64)), r.ctx.Err()
}

// A search from the line's start after each piece would read 35 TB. The deadline only ends such a run.
func TestLoadRefusesAnEndlessLineInSmallPieces(t *testing.T) {
	b, err := NewBackend(Config{Masters: []string{"127.0.0.1:1"}}, Deps{Store: memory.New(StoreOptions())})
	if err != nil {
		t.Fatal(err)
	}
	defer b.close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if _, err := b.parts.Dumper.Load(ctx, endlessLine{ctx}, func() error { return nil }); !errors.Is(err, tree.ErrBody) {
		t.Errorf("the load ends with %v, want %v", err, tree.ErrBody)
	}
}
