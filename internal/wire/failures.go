package wire

// PathFailures takes a POST of []Failure. A server repeats its report while it remembers a failure, and otherwise sends none.
const PathFailures = "/internal/failures"

// A Failure sums up the recent requests of one operation that one server has failed by the store's fault.
type Failure struct {
	Role      string `json:"role"`
	Server    string `json:"server"`
	Operation string `json:"operation"`
	// Cause is that of the last request. It names no bucket, file or object, because every key that may monitor can read it.
	Cause string `json:"cause"`
	Count uint64 `json:"count"`
	// AgeSeconds is the time since the last of these requests.
	AgeSeconds int64 `json:"ageSeconds"`
	// Ongoing says that the next request is likely to fail, too.
	Ongoing bool `json:"ongoing,omitempty"`
}

// Unreached is a volume server that sends heartbeats, and does not respond to the leader at the address that it announces.
type Unreached struct {
	Server string `json:"server"`
	Reason string `json:"reason"`
}

// OwnUnplaced is a default replication that lacks volume servers, with one of the filers or gateways that have that default.
type OwnUnplaced struct {
	Server      string `json:"server"`
	Replication string `json:"replication"`
	Reason      string `json:"reason"`
}
