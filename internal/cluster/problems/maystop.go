package problems

import (
	"errors"
	"strings"
)

// WhyUnsafe returns the gravest of the problems from Of that forbids stopping a machine, or nil.
func WhyUnsafe(all []Problem) error {
	for i := range all {
		if all[i].Unsafe {
			return errors.New(strings.TrimSpace(all[i].What + " " + all[i].Advice()))
		}
	}
	return nil
}

// MayStop returns nil if all data stays readable when any one machine stops now.
func MayStop(all []Problem, machines Margin) error {
	if err := WhyUnsafe(all); err != nil || machines.Losses > 0 {
		return err
	}
	return errors.New(machines.Reason)
}
