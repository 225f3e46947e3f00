package outage

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		s := NewSet(slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{AddSource: true})))
		silent, broken := Kind{Began: "it is silent", Over: "it speaks"}, Kind{Began: "it is broken", Level: slog.LevelError}
		want := func(what string, n int, lines ...string) {
			t.Helper()
			text := log.String()
			log.Reset()
			if strings.Count(text, "\n") != n {
				t.Errorf("%s: logged %q, want %d lines", what, text, n)
			}
			for _, line := range lines {
				if !strings.Contains(text, line) || !strings.Contains(text, "set_test.go") {
					t.Errorf("%s: no %q in %q", what, line, text)
				}
			}
		}
		for range 1000 {
			s.Note(&silent, "a", errors.New("refused"), "server", "a")
			s.Note(&silent, "b", errors.New("refused"), "server", "b")
			s.Note(&broken, "a", errors.New("torn"))
			s.Note(&silent, "c", nil)
			time.Sleep(time.Second)
		}
		want("three troubles", 3, `msg="it is silent" error=refused server=a`, "server=b", `level=ERROR`, `msg="it is broken" error=torn`)
		s.Note(&silent, "a", nil, "server", "a")
		s.Note(&silent, "a", nil, "server", "a")
		s.Note(&broken, "a", nil)
		want("two ends, of which one is said", 1, `msg="it speaks" server=a lasted=16m40s`)
		s.Note(&silent, "b", errors.New("refused"))
		want("one that lasts", 0)
		time.Sleep(forgetAfter)
		s.Note(&silent, "b", errors.New("refused"))
		want("one that nobody has met for long", 1, "it is silent")
		for i := range maxOpen + 100 {
			s.Note(&broken, i, errors.New("torn"))
		}
		if n := strings.Count(log.String(), "\n"); n != maxOpen-1 || len(s.open) != maxOpen {
			t.Errorf("%d lines, %d troubles", n, len(s.open))
		}
	})
}
