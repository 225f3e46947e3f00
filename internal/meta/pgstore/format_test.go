//go:build integration

package pgstore

import (
	"errors"
	"testing"

	"weed/filer/store/storetest"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/raw"
	"weed/internal/test/pgtest"
)

func TestFormatIsRaisedOnlyWithoutOlderProcesses(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "fsync=off")
	s := open(t, server.URL("postgres"), storetest.Options())
	s.ShareReads(func([]string) []string { return nil })
	version := func() (n int) {
		server.Query("postgres", "SELECT version FROM weed_control", &n)
		return n
	}

	server.Query("postgres", "INSERT INTO weed_processes VALUES (7, now() + interval '1 hour')") // as release 0.3.0 reports
	if err := format.Raise(t.Context(), s, s); !errors.Is(err, format.ErrInUse) || version() != 1 {
		t.Errorf("beside an older process: %v, version %d", err, version())
	}
	server.Query("postgres", "UPDATE weed_processes SET seen = now() - interval '11 seconds' WHERE id = 7")
	must(t, format.RaiseTo(t.Context(), s, s, format.Fields))
	if now, _, err := format.Read(t.Context(), open(t, server.URL("postgres"), storetest.Options())); err != nil || now != format.Fields || version() != 2 {
		t.Errorf("afterwards: format %d, %v, version %d", now, err, version())
	}

	if err := format.Raise(t.Context(), s, s); err != nil || version() != 3 {
		t.Errorf("with stripes: %v, version %d", err, version())
	}

	// A restore brings the format of its source.
	_, err := s.Raw(t.Context(), raw.Request{Op: raw.Load, Name: "a point of 0.3.0"})
	must(t, err)
	if now, _, err := format.Read(t.Context(), s); err != nil || now != format.First || version() != 1 {
		t.Errorf("in a restore: format %d, %v, version %d", now, err, version())
	}
}
