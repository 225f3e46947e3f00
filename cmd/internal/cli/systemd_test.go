package cli

import (
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

func TestNotifyStarted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	systemd, err := net.ListenPacket("unixgram", path)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	if err := TakeSystemd().Ready(); err != nil || os.Getenv("NOTIFY_SOCKET") != "" {
		t.Fatalf("%v, and children inherit %q", err, os.Getenv("NOTIFY_SOCKET"))
	}
	got := make([]byte, 100)
	if n, _, err := systemd.ReadFrom(got); string(got[:n]) != "READY=1" {
		t.Errorf("%q, %v", got[:n], err)
	}
}

func TestJournalGetsPriorities(t *testing.T) {
	usual := logsToJournal
	defer func() { logsToJournal = usual }()
	logsToJournal = func() bool { return true }
	got := logged(t, func(log *slog.Logger) {
		log.Info("first")
		log.Warn("second", "text", "a\n<0>b")
		log.Error("third")
	})
	if !regexp.MustCompile(`^<6>first\n<4>second .*\n<3>third\n$`).MatchString(got) {
		t.Errorf("%q", got)
	}
}
