package problems

// A Verdict is the failure of a command that has found problems, and has shown them. It is the weight of the worst problem.
type Verdict Weight

func (v Verdict) Error() string {
	if Weight(v) == Warning {
		return "the store has warnings"
	}
	return "the store has errors"
}
