package wire

import (
	"fmt"
	"net/url"
)

// PathLeftoverGiveUp lets the masters delete a Leftover: POST ?volumeId=&set=&server=. 404 if it is none, and from masters up to 0.7.0.
const PathLeftoverGiveUp = "/vol/leftover/giveup"

// MaxLeftovers bounds Overview.Leftovers.
const MaxLeftovers = 1000

// A Leftover is data that the masters' records do not explain. It may be garbage, or the records may be wrong. So it stays until an
// operator gives it up. It is either the columns of a set, or an orphan replica.
type Leftover struct {
	Volume uint32 `json:"volume"`               // of a set, the first
	Set    uint64 `json:"set,omitempty,string"` // the random id of the set
	Server string `json:"server,omitempty"`     // the address of the orphan replica
	Bytes  uint64 `json:"bytes"`
}

// Query returns what to add to PathLeftoverGiveUp.
func (l Leftover) Query() string {
	return fmt.Sprintf("?volumeId=%d&set=%d&server=%s", l.Volume, l.Set, url.QueryEscape(l.Server))
}
