// Package cli is what all commands share: flags with one dash, suggestions, help, the checks of values, logging, signals and progress.
// It knows no command.
package cli
