package erasure

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// MaxShards bounds the shards of a scheme, parity included.
const MaxShards = 32

// ErrScheme is the kind of error for a scheme that does not exist.
var ErrScheme = errors.New("malformed erasure scheme")

// Scheme says into how many shards a log is cut. Any Data shards are enough to read all of it.
type Scheme struct {
	Data   int `json:"data"`
	Parity int `json:"parity"`
}

// ParseScheme reads a scheme such as "4+2". A space may stand for the plus, because a URL's query turns one into the other.
func ParseScheme(text string) (Scheme, error) {
	data, parity, _ := strings.Cut(strings.Replace(text, " ", "+", 1), "+")
	d, errData := strconv.ParseUint(data, 10, 8)
	p, errParity := strconv.ParseUint(parity, 10, 8)
	if errData != nil || errParity != nil {
		return Scheme{}, fmt.Errorf("%w %.40q: give data and parity shards, such as 4+2", ErrScheme, text)
	}
	s := Scheme{Data: int(d), Parity: int(p)}
	return s, s.Check()
}

// Check returns ErrScheme unless the numbers are possible.
func (s Scheme) Check() error {
	if s.Data < 2 || s.Parity < 1 || s.Parity > s.Data || s.Data > MaxShards || s.Shards() > MaxShards {
		return fmt.Errorf("%w %s: it needs at least 2 data shards, at least 1 parity shard but not more than data shards, and at most %d in all",
			ErrScheme, s, MaxShards)
	}
	return nil
}

// Shards returns the number of shards, parity included.
func (s Scheme) Shards() int { return s.Data + s.Parity }

func (s Scheme) String() string { return fmt.Sprintf("%d+%d", s.Data, s.Parity) }
