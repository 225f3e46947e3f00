package term

import (
	"testing"
	"time"
)

func TestSlowMasterIsPatient(t *testing.T) {
	const pulse = 5 * time.Second
	var l Lag
	for i, row := range []struct{ took, want time.Duration }{
		{time.Millisecond, 0}, {2 * time.Second, 12 * time.Second}, {0, 6 * time.Second}, {0, 3 * time.Second}, {0, 0},
		{time.Minute, maxLagPulses * pulse}, {0, maxLagPulses * pulse},
	} {
		l.Note(row.took)
		l.Note(row.took / 2)
		if got := l.Allowance(pulse); got != row.want {
			t.Errorf("%d: %v, want %v", i, got, row.want)
		}
	}
}
