package diskset

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func surveyWith(t *testing.T, paths []string, fast ...string) *Set {
	t.Helper()
	s, err := Survey(Config{Paths: paths, Fast: fast, SameDevice: true, Log: slog.New(slog.DiscardHandler)})
	must(t, err)
	t.Cleanup(s.Close)
	return s
}

func versionOn(t *testing.T, dir string) int {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, FileName))
	must(t, err)
	var f file
	must(t, json.Unmarshal(text, &f))
	return f.Version
}

func TestNewStorePrefersFastDirectories(t *testing.T) {
	paths, fast := fourPaths(t), []string{t.TempDir(), t.TempDir()}
	s := surveyWith(t, paths, fast...)
	must(t, begin(t, s, func() error { return nil }))
	if !s.HasSeat(4) || !s.HasSeat(5) || s.HasFastSpare(0) || versionOn(t, paths[0]) != latestVersion {
		t.Fatalf("%+v", s.Layout)
	}
	must(t, surveyWith(t, paths, fast[0]).CheckFast())
	if err := surveyWith(t, paths).CheckFast(); err == nil || !strings.Contains(err.Error(), "take out one at a time") {
		t.Errorf("a list without the directories of two seats: %v", err)
	}
}

func TestFastDirectoryHidesNoVolumes(t *testing.T) {
	_, paths := machine(t)
	used := t.TempDir()
	must(t, os.WriteFile(filepath.Join(used, "1.dat"), nil, 0o600))
	if err := surveyWith(t, paths, used).CheckFast(); err == nil || !strings.Contains(err.Error(), "name an empty directory") {
		t.Error(err)
	}
}

func TestOnlyFiveSeatsRaiseTheVersion(t *testing.T) {
	s, paths := machine(t)
	if got := versionOn(t, paths[0]); got != firstVersion {
		t.Errorf("version %d with three seats", got)
	}
	s.AddSeats(ManySeats)
	if s.Save(t.Context()); versionOn(t, paths[0]) != latestVersion {
		t.Error("release 0.4.0 would accept five seats")
	}
}

func TestMistypedFastDirectoryIsRefused(t *testing.T) {
	paths, fast := fourPaths(t), filepath.Join(t.TempDir(), "ssd")
	if err := surveyWith(t, paths, fast).CheckFast(); err == nil || !strings.Contains(err.Error(), "create the directory") {
		t.Errorf("a path that does not exist: %v", err)
	}
	must(t, os.Mkdir(fast, 0o700))
	must(t, begin(t, surveyWith(t, paths, fast), func() error { return nil }))
	must(t, os.RemoveAll(fast))
	must(t, surveyWith(t, paths, fast).CheckFast()) // an SSD that has failed must not keep the store from starting
}
