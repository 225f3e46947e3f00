package cli

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// Systemd is the socket of a unit that waits for the start, or "".
type Systemd string

// TakeSystemd takes the socket out of the environment, because children have nothing to report.
func TakeSystemd() Systemd {
	const variable = "NOTIFY_SOCKET"
	socket := os.Getenv(variable)
	_ = os.Unsetenv(variable) // the name is valid
	return Systemd(socket)
}

// Ready says that the start has succeeded.
func (s Systemd) Ready() error { return s.send("READY=1") }

// Extend lets the start last for at least this time from now.
func (s Systemd) Extend(by time.Duration) error {
	return s.send(fmt.Sprint("EXTEND_TIMEOUT_USEC=", by.Microseconds()))
}

func (s Systemd) send(message string) error {
	conn, err := net.Dial("unixgram", string(s))
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second)) // a full queue must not block the server's end
	_, err = conn.Write([]byte(message))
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
