package raftstore

import (
	"context"
	"net"
)

// Status is what a running server says about itself and its cluster.
type Status struct {
	ID      string
	Leader  string   // "" while it knows none
	Members []string // of its latest configuration; none while it has no state
	Voters  []string
	BadDisk bool // its disk takes no writes
}

// AskStatus asks the server at the other end of a new connection, as Config.Dial opens it, and closes the connection. The caller need not be a member.
func AskStatus(ctx context.Context, conn net.Conn) (Status, error) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	var reply admitReply
	_, err := conn.Write([]byte{DialByte, channelAdmit})
	if err == nil {
		reply, err = roundTrip(conn, &admitRequest{Op: opHello})
	}
	if err != nil {
		return Status{}, err
	}
	s := Status{ID: reply.ID, Leader: reply.Leader, BadDisk: reply.BadDisk}
	if reply.Stage != stageEmpty { // an empty server lists its peers
		s.Members, s.Voters = reply.Members, reply.Members
	}
	if reply.Voters != nil { // releases up to 0.4.0 do not say who votes
		s.Voters = reply.Voters
	}
	return s, nil
}
