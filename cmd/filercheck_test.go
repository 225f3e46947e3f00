package cmd

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"weed/internal/meta/kv/boltkv"
)

func TestFilerCheckReplacesNoStore(t *testing.T) {
	from, to := t.TempDir(), t.TempDir()
	engine, err := boltkv.Open(from, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	other := filepath.Join(to, boltkv.FileName)
	if err := errors.Join(engine.Close(), os.WriteFile(other, []byte("names"), 0o600)); err != nil {
		t.Fatal(err)
	}
	err = checkStore(t.Context(), io.Discard, from, to)
	if left, _ := os.ReadFile(other); err == nil || string(left) != "names" {
		t.Errorf("the other store has %.20q: %v", left, err)
	}
}
