package audit

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A log that is moved away goes on in a new file, and a name with a line end stays in its line.
func TestRotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit")
	l, err := Open(path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	l.Write(&Event{Time: time.Unix(1, 0), Path: "/a\n{}"})
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	l.Write(&Event{Time: time.Unix(2, 0), Path: "/b"})
	for file, want := range map[string]string{path + ".1": "/a\n{}", path: "/b"} {
		text, _ := os.ReadFile(file)
		var e Event
		if err := json.Unmarshal(text, &e); err != nil || e.Path != want || strings.Count(string(text), "\n") != 1 {
			t.Errorf("%s: %q, %v", file, text, err)
		}
	}
}
