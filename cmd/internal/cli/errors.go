package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/pflag"
)

// UsageError is a command line that the command does not take, as opposed to a command that failed.
type UsageError struct {
	Text string
	Help string // the command line that helps, "" for weed help and the command
}

func (e *UsageError) Error() string { return e.Text }

// UsageErrorf returns a *UsageError.
func UsageErrorf(format string, args ...any) error {
	return &UsageError{Text: fmt.Sprintf(format, args...)}
}

// FlagError rewrites what pflag says about a value into one line that spells the flag as the user did.
func FlagError(err error) error {
	var invalid *pflag.InvalidValueError
	if !errors.As(err, &invalid) {
		return &UsageError{Text: err.Error()}
	}
	name, value := invalid.GetFlag().Name, HidePassword(invalid.GetValue())
	switch invalid.GetFlag().Value.Type() {
	case "int", "int64", "uint":
		return fmt.Errorf("-%s: %q is not a whole number", name, value)
	case "float64":
		return fmt.Errorf("-%s: %q is not a number", name, value)
	case "bool":
		return fmt.Errorf("-%s: %q is neither true nor false", name, value)
	case "duration":
		return fmt.Errorf("-%s: %q is not a duration, such as 90s, 10m or 2h", name, value)
	case "severity":
		return fmt.Errorf("-%s: %q is not one of INFO, WARNING, ERROR, FATAL", name, value)
	}
	if value != invalid.GetValue() { // the cause may repeat a piece of the password
		return fmt.Errorf("-%s: %q is not valid", name, value)
	}
	return fmt.Errorf("-%s: %q: %w", name, value, invalid.Unwrap())
}

// flagValueError says that the value of a flag makes no sense.
type flagValueError struct {
	name string
	err  error
}

func (e *flagValueError) Error() string { return "-" + e.name + ": " + e.err.Error() }

func (e *flagValueError) Unwrap() error { return e.err }

// BadValue says that the value of a flag makes no sense.
func BadValue(flag string, err error) error { return &flagValueError{flag, err} }

// WithoutFlag returns the cause of a BadValue of this flag. It returns any other error as it is.
func WithoutFlag(flag string, err error) error {
	if bad, ok := errors.AsType[*flagValueError](err); ok && bad.name == flag {
		return bad.err
	}
	return err
}
