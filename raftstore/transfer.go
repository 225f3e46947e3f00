package raftstore

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Raft wants the size of a snapshot in advance, and a follower does nothing else while it receives one. So the leader sends the state first, on
// channelState, and Raft's own snapshot is only a position:
//
//	leader    8 bytes: the position that the follower needs
//	follower  1 byte: transferDone if it has that position, or else transferWanted
//	leader    the state, then 8 bytes: the last index of its log
//	follower  1 byte: transferDone
const (
	transferDone   = 0
	transferWanted = 1
	// transferSilence is how long a transfer may go without progress. It has no other limit.
	transferSilence = time.Minute
)

// shipping is the transport of a Store with a DiskMachine.
type shipping struct {
	retrying
	onDisk *onDisk
}

// InstallSnapshot sends the state, and then Raft's snapshot.
func (t shipping) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, ask *raft.InstallSnapshotRequest, answer *raft.InstallSnapshotResponse,
	data io.Reader) error {
	var position [8]byte
	if _, err := io.ReadFull(data, position[:]); err != nil {
		return err
	}
	err := t.retry(id, ask.Term, func() error { return t.onDisk.send(id, binary.BigEndian.Uint64(position[:]), ask.LastLogIndex) })
	if err != nil {
		return err
	}
	return t.voting.InstallSnapshot(id, to, ask, answer, bytes.NewReader(position[:]))
}

// AppendEntries sends the state before the first entry, because the cluster may have begun with a state that is in no log.
func (t shipping) AppendEntries(id raft.ServerID, to raft.ServerAddress, ask *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	o := t.onDisk
	if ask.PrevLogEntry == 0 && !isHeartbeat(ask) {
		if err := t.retry(id, ask.Term, func() error { return o.send(id, o.stable.number(keyBase), 0) }); err != nil {
			return err
		}
	}
	err := t.retrying.AppendEntries(id, to, ask, answer)
	if err == nil && answer.Success && len(ask.Entries) > 0 {
		o.followers.note(id, need{ask.Entries[len(ask.Entries)-1].Index, time.Now().Add(holdTime)})
	}
	return err
}

// send brings the machine of a follower to a position at least. Meanwhile the log is kept from an index on.
func (o *onDisk) send(id raft.ServerID, position, index uint64) error {
	raw, err := o.store.stream.dialChannel(string(id), channelState, o.Timeouts.Request)
	if err != nil {
		return err
	}
	defer raw.Close()
	conn := patientConn{raw}
	var reply [1]byte
	if _, err := conn.Write(binary.BigEndian.AppendUint64(nil, position)); err != nil {
		return err
	}
	if _, err := io.ReadFull(conn, reply[:]); err != nil || reply[0] == transferDone {
		return err
	}
	o.followers.note(id, need{index: index})
	defer func() { o.followers.note(id, need{index, time.Now().Add(holdTime)}) }()
	began := time.Now()
	o.Logger.Info("raft: sending the state to a member", "member", id)
	err = o.machine.Send(context.Background(), conn) // Close cuts the connection
	if err == nil {
		last, _ := o.log.LastIndex() // never fails
		_, err = conn.Write(binary.BigEndian.AppendUint64(nil, max(last, o.stable.number(keySettled))))
	}
	if err == nil {
		_, err = io.ReadFull(conn, reply[:])
	}
	if err != nil {
		// Not as an error of the network: a follower with a full disk must not get the state again at once.
		return fmt.Errorf("send the state to %s: %s", id, err.Error())
	}
	o.Logger.Info("raft: a member has the state", "member", id, "took", time.Since(began).Round(time.Millisecond))
	return nil
}

// receive serves a connection of channelState. The state has only committed commands, so it does not matter whether its sender still leads.
func (o *onDisk) receive(raw net.Conn) {
	if !o.receiving.TryLock() {
		return
	}
	defer o.receiving.Unlock()
	conn := patientConn{raw}
	from := bufio.NewReader(countingReader{conn, &o.received})
	var number [8]byte
	if _, err := io.ReadFull(from, number[:]); err != nil {
		return
	}
	var err error
	if position := binary.BigEndian.Uint64(number[:]); o.machine.Position() < position {
		if _, err = conn.Write([]byte{transferWanted}); err != nil {
			return
		}
		err = o.machine.Receive(from, func() error {
			if _, err := io.ReadFull(from, number[:]); err != nil {
				return err
			}
			return o.stable.Set(keySettled, number[:])
		})
	}
	if at := o.machine.Position(); err == nil {
		if err = o.machine.Sync(); err == nil {
			err = o.stable.SetUint64(keyBase, at)
		}
	}
	if err != nil {
		o.Logger.Warn("raft: the state was not received: the leader sends it again", "error", err)
		return
	}
	_, _ = conn.Write([]byte{transferDone}) // otherwise the leader asks again
}

// patientConn fails only after transferSilence without progress.
type patientConn struct{ net.Conn }

func (c patientConn) Read(p []byte) (int, error) {
	_ = c.SetReadDeadline(time.Now().Add(transferSilence)) // a closed connection fails below
	return c.Conn.Read(p)
}

func (c patientConn) Write(p []byte) (int, error) {
	_ = c.SetWriteDeadline(time.Now().Add(transferSilence))
	return c.Conn.Write(p)
}

// countingReader adds the bytes that it reads to a counter.
type countingReader struct {
	io.Reader
	bytes *atomic.Uint64
}

func (r countingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.bytes.Add(uint64(n))
	return n, err
}
