package cli

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"syscall"
)

// NotifyStarted tells systemd that the start has succeeded, if the unit waits for that.
func NotifyStarted() error {
	const variable = "NOTIFY_SOCKET"
	socket := os.Getenv(variable)
	if socket == "" {
		return nil
	}
	_ = os.Unsetenv(variable) // children have nothing to report; the name is valid
	conn, err := net.Dial("unixgram", socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Write([]byte("READY=1"))
	return err
}

// logsToJournal reports whether stderr is systemd's journal. A process may inherit the variable without the stream.
var logsToJournal = sync.OnceValue(func() bool {
	var st syscall.Stat_t
	return syscall.Fstat(syscall.Stderr, &st) == nil && os.Getenv("JOURNAL_STREAM") == fmt.Sprintf("%d:%d", st.Dev, st.Ino)
})

// Priority returns the prefix that gives a line its priority in the journal, or "" if stderr is something else.
func Priority(level slog.Level) string {
	switch {
	case !logsToJournal():
		return ""
	case level >= slog.LevelError:
		return "<3>"
	case level >= slog.LevelWarn:
		return "<4>"
	case level >= slog.LevelInfo:
		return "<6>"
	}
	return "<7>"
}
