// Package retry repeats a conditional change that has lost a race.
package retry

// MaxRepeats bounds the repeats of one change. Each lost race is another client's success, so there is no pause between them.
const MaxRepeats = 1000

// While calls try until its error is not a lost race, and returns the last error. try has to read again what its change relies on.
func While(raced func(error) bool, try func() error) error {
	err := try()
	for repeats := 0; err != nil && repeats < MaxRepeats && raced(err); repeats++ {
		err = try()
	}
	return err
}
