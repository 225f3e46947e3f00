package retry

import (
	"errors"
	"io"
	"testing"
)

func TestWhile(t *testing.T) {
	lost := errors.New("lost")
	for _, c := range []struct {
		races, calls int
		then, want   error
	}{{0, 1, nil, nil}, {2, 3, nil, nil}, {2, 3, io.EOF, io.EOF}, {2 * MaxRepeats, MaxRepeats + 1, nil, lost}} {
		calls := 0
		err := While(func(err error) bool { return errors.Is(err, lost) }, func() error {
			if calls++; calls <= c.races {
				return lost
			}
			return c.then
		})
		if !errors.Is(err, c.want) || calls != c.calls {
			t.Errorf("%+v: %v after %d calls", c, err, calls)
		}
	}
}
