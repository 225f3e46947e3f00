package cmd

import (
	"errors"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/internal/cluster/problems"
	"weed/internal/text/spelling"
)

// The exit codes of weed status are those of Nagios, which most monitoring systems understand.
const (
	exitWarning = 1
	exitError   = 2
	exitUnknown = 3
)

func newStatus() *cobra.Command {
	command := newVerb(spelling.Verb{Word: "status", Command: "status"})
	command.Long += " The exit code is 0 if all is well, 1 for warnings, 2 for errors, and 3 if the store can't be asked."
	run := command.RunE
	command.RunE = func(cmd *cobra.Command, args []string) error {
		err := run(cmd, args)
		switch verdict, judged := errors.AsType[problems.Verdict](err); {
		case err == nil, errors.As(err, new(*cli.UsageError)):
			return err
		case !judged:
			return &exitCode{exitUnknown, err}
		case problems.Weight(verdict) == problems.Warning:
			return &exitCode{exitWarning, err}
		}
		return &exitCode{exitError, err}
	}
	return command
}

func newCheck() *cobra.Command { return newVerb(spelling.Verb{Word: "check", Command: "check"}) }

// An exitCode is a failure that has its own code.
type exitCode struct {
	code int
	error
}

func (e *exitCode) Unwrap() error { return e.error }
