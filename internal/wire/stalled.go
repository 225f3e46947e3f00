package wire

// A client whose put of a new blob hangs asks the leader whether to go elsewhere (PathStalled), and names the fid that it has
// given up (PathAbandon). These are two requests because an answer can be lost: the blob may be deleted only when the client
// has decided not to use it.
const (
	PathStalled = "/dir/stalled"
	PathAbandon = "/dir/abandon"
)

// Stalled is the answer to PathStalled.
type Stalled struct {
	// Elsewhere says that the put waits for a server that has failed, and that the next assign avoids that server.
	Elsewhere bool `json:"elsewhere"`
}

// HeaderWhileConnected is a header field of a client that goes elsewhere when an answer takes too long: once it has closed the
// connection, nothing is to be done for it any more. A server may come to read such a request long after, when it has stood still.
const HeaderWhileConnected = "Weed-While-Connected"
