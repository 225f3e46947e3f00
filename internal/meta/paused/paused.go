// Package paused is the switch that stops the delivery of events and the lifecycle rules of a whole store.
//
// A store that was restored from a backup starts with the switch set. Otherwise a trial of the backup would call the webhooks of production,
// and old rules could delete what the backup was to bring back.
package paused

import (
	"context"
	"log/slog"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Setting is the name of the store's setting. Its value is a reason for people. Without a value everything runs.
const Setting = "paused"

// MaxReasonBytes bounds a reason.
const MaxReasonBytes = 200

// Settings is the part of a store that has the switch. V is its type of versions.
type Settings[V any] interface {
	Setting(ctx context.Context, name string) ([]byte, V, error)
}

// Reason returns why a store is paused, or "".
func Reason[V any](ctx context.Context, s Settings[V]) (string, error) {
	reason, _, err := s.Setting(ctx, Setting)
	return string(reason), err
}

// Valid reports whether a reason fits into a line of a log or a terminal.
func Valid(reason string) bool {
	return len(reason) <= MaxReasonBytes && utf8.ValidString(reason) && !strings.ContainsFunc(reason, unicode.IsControl)
}

// Journal logs when one worker pauses and resumes. The zero value is running.
type Journal struct{ reason string }

// Note takes the reason that the worker has just read, and reports whether the worker is paused. what is a plural, such as "events".
func (j *Journal) Note(log *slog.Logger, what, reason string) bool {
	switch {
	case reason == j.reason:
	case reason == "":
		log.Info(what + " are resumed")
	default:
		log.Warn(what+" are paused: weed shell -c s3.resume resumes them", "reason", reason)
	}
	j.reason = reason
	return reason != ""
}
