package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/spf13/pflag"

	"weed/internal/text/termtext"
)

// logFormat is the value of -logFormat. It belongs to the process, as glog's flags do, and is kept beside them.
type logFormat struct{ json atomic.Bool }

var format logFormat

func init() { flag.Var(&format, "logFormat", "text or json") }

// String implements flag.Value.
func (f *logFormat) String() string {
	if f.json.Load() {
		return "json"
	}
	return "text"
}

// Set implements flag.Value.
func (f *logFormat) Set(text string) error {
	if text != "text" && text != "json" {
		return errors.New("give text or json")
	}
	f.json.Store(text == "json")
	return nil
}

// LogsJSON reports whether each line on stderr has to be JSON.
func LogsJSON() bool { return format.json.Load() }

// startJSON refuses the flags that need glog's own output, which is never JSON.
func startJSON(flags *pflag.FlagSet) error {
	for _, name := range []string{"log_dir", "log_backtrace_at"} {
		if flags.Lookup(name).Value.String() != "" {
			return fmt.Errorf("-logFormat=json writes to stderr, and does not work with -%s: remove one of them", name)
		}
	}
	slog.SetDefault(NewLogger()) // for libraries that use package log
	return nil
}

func newJSONHandler(line io.Writer) slog.Handler {
	return slog.NewJSONHandler(termtext.NewWriter(line), &slog.HandlerOptions{AddSource: true, ReplaceAttr: asInText})
}

// writeJSON writes a line with one system call, because the processes of a store share their stderr.
func (h *glogHandler) writeJSON(ctx context.Context, record slog.Record) error {
	h.line.mu.Lock()
	defer h.line.mu.Unlock()
	h.line.Reset()
	h.line.WriteString(Priority(record.Level))
	if err := h.attrs.Handle(ctx, record); err != nil {
		return err
	}
	_, err := h.line.WriteTo(os.Stderr)
	return err
}

// asInText gives a value the form that it has in the text log. A file id or a duration can then be searched in both, and a value that
// hides a secret when it is printed does so here, too.
func asInText(_ []string, a slog.Attr) slog.Attr {
	if kind := a.Value.Kind(); kind != slog.KindAny && kind != slog.KindDuration {
		return a
	}
	switch v := a.Value.Any().(type) {
	case *slog.Source:
		if v.File == "" {
			return slog.Attr{}
		}
		return slog.String(a.Key, fmt.Sprintf("%s:%d", filepath.Base(v.File), v.Line))
	case slog.Level:
		return slog.String(a.Key, max(v, slog.LevelDebug).String())
	case []byte:
		return slog.String(a.Key, string(v))
	default:
		return slog.String(a.Key, fmt.Sprintf("%+v", v))
	}
}
