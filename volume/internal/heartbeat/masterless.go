package heartbeat

import (
	"errors"
	"net"
	"net/http"

	"weed/client"
	"weed/internal/wire"
)

var errNoMaster = errors.New("the server at that address is not a master")

// checkReply refuses the response of a filer, which stores a heartbeat as a file and returns the file's name. Names of
// servers are host:port.
func checkReply(reply *wire.HeartbeatReply) error {
	if reply.Name == "" {
		return nil
	}
	if _, _, err := net.SplitHostPort(reply.Name); err != nil {
		return errNoMaster
	}
	return nil
}

// missMaster notes that a master did not take a heartbeat because it is down or has no leader. noteRefusal logs refusals instead, at once
// and with the master's reason.
func (h *Reporter) missMaster(master string, err error) {
	var refused *client.StatusError
	if !errors.As(err, &refused) || refused.Status != http.StatusConflict {
		h.away.Note(err, "master", master, "do", "start the masters, or name them with -master")
	}
}
