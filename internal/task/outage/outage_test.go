package outage

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		o := New(slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{AddSource: true})), Grace, "no master answers", "a master answers")
		fail := func(times int) {
			for range times {
				o.Note(errors.New("refused"))
				time.Sleep(time.Second)
			}
		}
		want := func(what string, pieces ...string) {
			t.Helper()
			text := log.String()
			log.Reset()
			if strings.Count(text, "\n") != min(len(pieces), 1) {
				t.Errorf("%s: logged %q", what, text)
			}
			for _, piece := range pieces {
				if !strings.Contains(text, piece) {
					t.Errorf("%s: no %q in %q", what, piece, text)
				}
			}
		}
		o.Note(nil)
		fail(10)
		o.Note(nil)
		fail(10)
		o.Note(nil)
		want("two short ones")
		fail(100)
		want("a long one", "level=WARN", `msg="no master answers"`, "error=refused", "outage_test.go")
		o.Note(nil, "master", "a:1")
		o.Note(nil)
		want("its end", "level=INFO", `msg="a master answers"`, "master=a:1", "lasted=1m40s", "outage_test.go")
		fail(11)
		want("another one", "level=WARN")
	})
}
